import { type Command, Option } from 'commander'
import { usageError } from '../errors.js'
import { listenForInterruption } from '../interruption.js'
import { outputFor } from '../output.js'
import { asText } from '../text-of-bytes.js'
import { formatDuration } from '../units.js'
import { addClientFlags, type ClientFlags, connect } from './client-flags.js'

interface RequestFlags extends ClientFlags {
  readonly hex?: string
  readonly raw?: boolean
}

export function addRequestCommand(program: Command): void {
  addClientFlags(program.command('request'))
    .summary('send a request to a workload, wherever it runs')
    .description(
      'Sends one request to a workload and prints the answer as text, or in hexadecimal if it is not text. The program defines what requests it understands.',
    )
    .argument('<workload>')
    .argument('[text]', 'the request, as UTF-8 (default: no bytes)')
    .option('--hex <bytes>', 'the request in hexadecimal instead, such as 00')
    .addOption(new Option('--raw', 'write the bytes of the answer as they are, without a line end').conflicts('json'))
    .action(async (workload: string, text: string | undefined, flags: RequestFlags) => {
      using interruption = listenForInterruption()
      const { signal } = interruption
      const output = outputFor(flags.json)
      const payload = readPayload(text, flags.hex)
      await using client = await connect(flags)
      const answer = await client.request(workload, payload, { signal, timeoutMs: flags.timeout })
      const bytes = Buffer.from(answer.payload)
      if (flags.raw) return void process.stdout.write(bytes)
      output.value(asText(bytes) ?? bytes.toString('hex'))
      if (output.live) output.line(output.palette.dim(`${bytes.length} bytes from ${answer.node} in ${formatDuration(answer.ms)}`))
      output.record({
        workload,
        node: answer.node,
        ms: answer.ms,
        sends: answer.sends,
        hex: bytes.toString('hex'),
        text: asText(bytes) ?? null,
      })
    })
}

function readPayload(text: string | undefined, hex: string | undefined): Uint8Array {
  if (hex === undefined) return new TextEncoder().encode(text ?? '')
  if (text !== undefined) throw usageError('give the request as text or as --hex, not both')
  if (!/^(?:[0-9a-fA-F]{2})+$/.test(hex)) throw usageError(`--hex ${hex}: write two hexadecimal digits for each byte`)
  return new Uint8Array(Buffer.from(hex, 'hex'))
}
