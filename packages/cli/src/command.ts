import { Option, type OptionValues, Command as PlainCommand } from 'commander'
import { type Output, outputFor } from './terminal/output.js'

/** Reads the value of an option. Its messages begin with `flag`. */
type Parse<Value> = (text: string, flag: string) => Value

/** The value of an option that is not given, and what the help says of it. */
type Fallback<Value> = readonly [value?: Value, text?: string]

/** A command with the kinds of options that `dwcp` uses. Each action gets it as its last argument. */
export class Command extends PlainCommand {
  /** Where the action prints, as `--json` says. */
  get output(): Output {
    return outputFor(this.getOptionValue('json'))
  }

  override createCommand(name?: string): Command {
    return new Command(name)
  }

  json(description = 'print one JSON object'): this {
    return this.option('--json', description)
  }

  jsonLines(): this {
    return this.json('print one JSON object on each line')
  }

  dryRun(): this {
    return this.option('--dry-run', 'only print what would be done')
  }

  /** Adds the flags with which an order says which workload it means. `expectedIn` makes arguments of them. */
  expects(): this {
    return this.option('--uid <uid>', 'refuse unless the workload has this uid, which ps --json shows').option(
      '--expected-node <node>',
      'refuse unless the workload is on this node',
    )
  }

  /** Adds the flag of a command that asks before it destroys data. */
  yes(description = 'do not ask at a terminal'): this {
    return this.option('--yes', description)
  }

  parsed<Value>(flags: string, description: string, parse: Parse<Value>, ...[value, text]: Fallback<Value>): this {
    const option = new Option(flags, description).default(value, text)
    return this.addOption(option.argParser((given) => parse(given, `--${option.name()}`)))
  }

  /** Adds an option whose values are collected in a list. `parse` may make several of one text. With `none`, the list may be empty. */
  repeated(flags: string, description: string, parse: Parse<unknown> = String, none?: string): this {
    const option = new Option(flags, description).default(none && [], none)
    return this.addOption(option.argParser((given, before: readonly unknown[] = []) => before.concat(parse(given, `--${option.name()}`))))
  }

  choice(flags: string, description: string, choices: readonly string[], ...[value, text]: Fallback<string>): this {
    return this.addOption(new Option(flags, description).choices(choices).default(value, text))
  }

  /** Refuses the option that was added last beside any of these. */
  conflicts(...names: string[]): this {
    this.options.at(-1)?.conflicts(names)
    return this
  }

  /** Lets the option that was added last set others. */
  implies(values: OptionValues): this {
    this.options.at(-1)?.implies(values)
    return this
  }
}
