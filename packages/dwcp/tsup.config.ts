import { library } from '../../tsup.shared.ts'

export default library([
  'src/index.ts',
  'src/consensus.ts',
  'src/delta.ts',
  'src/encoding.ts',
  'src/forecast.ts',
  'src/machines.ts',
  'src/placement.ts',
  'src/samples.ts',
  'src/security.ts',
  'src/transfer.ts',
  'src/v1.ts',
])
