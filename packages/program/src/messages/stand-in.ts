// The object through which a caller reaches the members of a class: in a client, over a socket, in a test and in another class.

/** `await` and `JSON.stringify` call these on any object that has them. */
const LANGUAGE_HOOKS: readonly string[] = ['then', 'toJSON']
/** Fastify, NestJS, Angular, Jest and React look for these on any object that they are given. */
const FRAMEWORK_HOOKS =
  /^([gs]etter|onModule(Init|Destroy)|onApplication(Bootstrap|Shutdown)|beforeApplicationShutdown|ngOnDestroy|asymmetricMatch|\$\$typeof|__.*)$/

/**
 * Gives `target` a member of each name, since a caller has no class at run time. The names that are used on any object stay those of
 * `target`, so that a log line or a template string makes no call.
 */
export function withMembers(target: object, memberOf: (name: string) => unknown): object {
  const isMember = (name: string | symbol): name is string =>
    typeof name === 'string' && !LANGUAGE_HOOKS.includes(name) && !(name in Object.prototype)
  return new Proxy(target, { get: (_target, name) => (isMember(name) ? memberOf(name) : Reflect.get(target, name)) })
}

/**
 * Makes the object that an application holds in the place of a remote one. It lacks the hooks that frameworks look for.
 *
 * @public
 */
export function standInOf(memberOf: (name: string) => unknown): object {
  const target = {}
  return withMembers(target, (name) => (FRAMEWORK_HOOKS.test(name) ? Reflect.get(target, name) : memberOf(name)))
}
