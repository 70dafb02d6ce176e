import { library } from '../../tsup.shared.ts'

export default library([
  'src/index.ts',
  'src/chunk.ts',
  'src/codec.ts',
  'src/delta.ts',
  'src/file.ts',
  'src/hash.ts',
  'src/lock.ts',
  'src/pipe.ts',
  'src/rdma.ts',
  'src/socket.ts',
  'src/stream.ts',
  'src/memory.ts',
])
