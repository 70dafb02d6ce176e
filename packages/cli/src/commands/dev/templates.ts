/** A project that `dwcp init` can write. Its files come from the folder of its name in `examples/`. */
interface Template {
  /** The name of the class's file, without `.ts`. */
  readonly main: string
  /** The flags with which a node serves it, beside `--http`. */
  readonly flags: string
  /** The text of its `.env`. */
  readonly env: string
}

export type TemplateName = 'chat' | 'board'

export const TEMPLATES: Readonly<Record<TemplateName, Template>> = {
  chat: { main: 'room', flags: '--socket join', env: 'GREETING=Welcome\n' },
  board: { main: 'board', flags: '--socket join --objects admit', env: 'TITLE=A board that outlives its node\n' },
}
