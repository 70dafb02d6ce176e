// The whole state of the board is this program's memory. It has no code to save or load anything.
//
// Request: nothing to look, or u16 cell and u8 colour to paint.
// Answer:  u32 strokes so far, then the colour of each cell.

@external('dwcp', 'receive')
declare function receive(pointer: usize, capacity: i32): i32
@external('dwcp', 'reply')
declare function reply(pointer: usize, length: i32): void
@external('dwcp', 'wake')
declare function wake(atMs: f64): void

const CELLS = 32 * 18
const COLOURS = 8
const MAX_REQUEST_BYTES = 1 << 20

const board = memory.data(4 + CELLS)
const request = heap.alloc(MAX_REQUEST_BYTES)

export function step(budget: i32): i32 {
  for (let length = receive(request, MAX_REQUEST_BYTES); length >= 0; length = receive(request, MAX_REQUEST_BYTES)) {
    if (length == 3) paint(load<u16>(request), load<u8>(request + 2))
    reply(board, 4 + CELLS)
  }
  // A program that sleeps until the next request writes nothing to disk.
  wake(Infinity)
  return 0
}

function paint(cell: i32, colour: i32): void {
  if (cell >= CELLS || colour >= COLOURS) return
  store<u8>(board + 4 + cell, colour)
  store<u32>(board, load<u32>(board) + 1)
}
