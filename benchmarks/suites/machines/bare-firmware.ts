/** Where the firmware keeps its variables, each of 32 bits, in the guest's memory. */
export const VARIABLES = {
  /** Counts the ticks of the timer while the guest sleeps. */
  ticks: 0x500,
  /** Counts the pages that the guest has rewritten. */
  rewrittenPages: 0x504,
  /** How many turns of an empty loop follow each page. This sets the rate. */
  spins: 0x508,
  /** How many pages the guest rewrites in turn. It sleeps while this is 0. */
  workingPages: 0x50c,
} as const

/** Where the data begins in the guest's memory. */
export const DATA_ADDRESS: number = 2 ** 20

/** What the guest makes of each word of a page: a step of xorshift32. Random words stay random, and so does their difference. */
export function rewritten(word: number): number {
  const first = word ^ (word << 13)
  const second = first ^ (first >>> 17)
  return second ^ (second << 5)
}

/** Returns the ROM of a guest without a system, which needs no time to boot. */
export function bareFirmware(): Buffer {
  const start = [
    'fa 2e0f01168000 0f20c0 0c01 0f22c0 bb0800 8edb 24fe 0f22c0', // real mode, with all memory as the data segment
    '66b91b000000 0f32 80e4f7 0f30', // no APIC, so that the PIC reaches the processor
    'b011e620 b008e621 b004e621 b003e621 b0fee621', // the PIC passes only the timer, as interrupt 8, and needs no acknowledgement
    'b034e643 b000e640 b000e640', // the timer ticks 18 times a second
    '66c7062000a00000f0 bc0010 fbf4', // interrupt 8 goes to top; sleep
  ]
  const tick = [
    'bc0010 66ff060005', // top: drop the return address; ticks++
    '668b2e0c05 6685ed 7502 fbf4', // ebp = workingPages; sleep if it is 0
    '66a10405 6631d2 66f7f5 66c1e20c b90004', // page: edx = rewrittenPages % ebp * 4096; cx = 1024
    '67668b8200001000', // word: eax = [data + edx]
    '6689c3 66c1e30d 6631d8 6689c3 66c1eb11 6631d8 6689c3 66c1e305 6631d8', // eax = rewritten(eax)
    '6766898200001000 6683c204 49 75cb', // [data + edx] = eax; edx += 4; to word while --cx
    '66ff060405 668b0e0805 6649 79fc ebaa', // rewrittenPages++; spin; to page
  ]
  const rom = Buffer.alloc(65536)
  rom.write(start.join('').replaceAll(' ', ''), 'hex')
  rom.write(tick.join('').replaceAll(' ', ''), 0xa0, 'hex')
  rom.write('0f0090000f00', 0x80, 'hex') // the address of the descriptor table
  rom.write('ffff00000093cf00', 0x98, 'hex') // its data segment of 4 GiB
  rom.write('e90d00', 0xfff0, 'hex') // the reset vector jumps to the start
  return rom
}
