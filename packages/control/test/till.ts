import { effects, env } from '@dwcp/program'

// oxlint-disable-next-line import/no-default-export
export default class Till {
  pay(): void {
    void effects<{ charge(): void }>().charge()
  }
  secrets(): object {
    return { ...env }
  }
}
