import { isRecord } from '@dwcp/base'
import type { OperationDescription } from '@dwcp/core'
import { toJsonSchema } from '@valibot/to-json-schema'
import type { GenericSchema } from 'valibot'

const TEXT = { type: 'string' }
const BYTES = { 'application/octet-stream': {} }
const EVENTS = { 'text/event-stream': { schema: TEXT } }
const json = (schema: object): object => ({ 'application/json': { schema } })
const parameter = (name: string, where: string, description: string): object => ({
  name,
  in: where,
  description,
  required: where === 'path',
  schema: TEXT,
})
const WORKLOAD = parameter('workload', 'path', 'The name of the workload.')
const OBJECT = parameter('object', 'query', 'The name of one of the program’s many objects.')
const KEY = parameter('Idempotency-Key', 'header', 'A call that is repeated with this key is carried out once, at whichever node.')
const ERROR = {
  type: 'object',
  required: ['code', 'message'],
  properties: { code: TEXT, message: TEXT, retryable: { type: 'boolean' }, details: { type: 'object' }, name: TEXT, stack: TEXT },
}

const DRY_RUN = {
  type: 'object',
  description: 'DryRun',
  required: ['isDryRun', 'effects'],
  properties: { isDryRun: { const: true }, effects: { type: 'array', items: TEXT } },
}

/** Describes the API in OpenAPI 3.1, with a path for each operation that has a role. */
export function openApiOf(operations: readonly OperationDescription[]): object {
  const paths = operations.flatMap(({ name, summary, role, args, result, hasPreview }) => {
    const answer = hasPreview ? { anyOf: [schemaOf(result), DRY_RUN] } : schemaOf(result)
    const body = { requestBody: { content: json(schemaOf(args)) } }
    return role ? [[`/v1/${name}`, { post: { ...route(name, summary, role, { ...json(answer), ...EVENTS }), ...body } }]] : []
  })
  return {
    openapi: '3.1.0',
    info: {
      title: 'DWCP',
      version: '1',
      description: 'With `Accept: text/event-stream`, an operation sends its events, and then one named `result` or `error`.',
    },
    // Relative to this document, so that a proxy's prefix stays.
    servers: [{ url: '.' }],
    paths: {
      ...Object.fromEntries(paths),
      '/v1/workloads/{workload}/requests': {
        post: {
          ...route('workload.request', 'Sends bytes to a workload, and gives its answer.', 'caller', BYTES),
          parameters: [WORKLOAD, KEY],
          requestBody: { content: BYTES },
        },
      },
      '/v1/workloads/{workload}/calls/{method}': {
        post: {
          ...route('workload.call', 'Calls a method of a class with a list of arguments, and gives its result.', 'caller', json({})),
          parameters: [WORKLOAD, parameter('method', 'path', 'The name of the method.'), OBJECT, KEY],
          requestBody: { content: json({ type: 'array', items: {} }) },
        },
      },
      '/v1/workloads/{workload}/feeds/{feed}': {
        get: {
          ...route('workload.follow', 'Sends the events of a feed of a class.', 'caller', EVENTS),
          parameters: [
            WORKLOAD,
            parameter('feed', 'path', 'The name of the feed.'),
            OBJECT,
            parameter('from', 'query', 'Where a new stream begins: `oldest`, which is the default, `next`, or a position.'),
            parameter('Last-Event-ID', 'header', 'The `id` of the event after which the stream resumes.'),
          ],
        },
      },
    },
    components: {
      securitySchemes: { token: { type: 'http', scheme: 'bearer', description: 'A token of `dwcp token create`, or one of OIDC.' } },
      responses: {
        Error: {
          description: 'The request was refused or has failed.',
          content: json({ type: 'object', required: ['error'], properties: { error: ERROR } }),
        },
      },
    },
  }
}

function route(operationId: string, summary: string, role: string, content: object): object {
  const responses = { 200: { description: 'The result.', content }, default: { $ref: '#/components/responses/Error' } }
  return { operationId, summary, security: [{ token: [role] }], responses }
}

const isSchema = (schema: object): schema is GenericSchema => '~run' in schema

/** A schema that checks less than its handler may bring its own description, as `jsonSchema` in its metadata. */
function overrideAction({ valibotAction: action }: { readonly valibotAction: object }): object | undefined {
  const described = 'metadata' in action && isRecord(action.metadata) ? action.metadata['jsonSchema'] : undefined
  return isRecord(described) ? described : undefined
}

/** A check that JSON Schema cannot express is left out. The node still makes it. */
function schemaOf(schema: object): object {
  const { $schema: _, ...converted } = isSchema(schema)
    ? toJsonSchema(schema, { target: 'draft-2020-12', errorMode: 'ignore', overrideAction })
    : {}
  return converted
}
