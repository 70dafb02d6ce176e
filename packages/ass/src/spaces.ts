import type { Space } from './crdt/write.js'

/** Each type has its own names, because the name of a key space begins with a letter for the type. These letters are stored and sent. */
const LETTERS = {
  map: 'm',
  rules: 'f',
  strong: 'g',
  owned: 'o',
  system: 'y',
  set: 's',
  counter: 'c',
  register: 'r',
  document: 'd',
} as const

export type SpaceType = keyof typeof LETTERS

export const spaceOf = (type: SpaceType, name: string): Space => ({ name: LETTERS[type] + name })

/** The name that the application has given to a space, if the space has this type and no owner. */
export const nameOf = (type: SpaceType, { name, owner }: Space): string | undefined =>
  owner === undefined && name.startsWith(LETTERS[type]) ? name.slice(1) : undefined

export const isSystemSpace = ({ name, owner }: Space): boolean => owner !== undefined && name.startsWith(LETTERS.system)

/** A switch is a strong write in this map, which no application can name. Its key is the map's name, and is present while that is strong. */
export const SWITCHES = ''
