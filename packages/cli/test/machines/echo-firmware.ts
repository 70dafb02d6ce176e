/** Writes back each byte that it reads, and an exclamation mark 65,536 times. It sleeps until the timer ticks. */
export function echoFirmware(): Buffer {
  const code = [
    'fa 66b91b000000 0f32 80e4f7 0f30 bc0010', // no APIC, so that the PIC reaches the processor; a stack
    'b011e620 b008e621 b004e621 b003e621 b0fee621', // the PIC passes only the timer, as interrupt 8, and needs no acknowledgement
    'b034e643 b09ce640 b02ee640 66c7062000a00000f0 fbf4', // 100 ticks a second, which go to top; sleep
  ]
  const tick = [
    'bc0010 bafd03 ec a801 7502 fbf4', // top: drop the return address; sleep unless a byte waits
    'b2f8 ec 88c3 b90100 3c21 7501 49', // read it; the count is 1, or 0 for "!"
    'b2fd ec a820 74f9 b2f8 88d8 ee e2f2 ebd6', // write it when the port is free, so many times; to top
  ]
  const rom = Buffer.alloc(65536)
  rom.write(code.join('').replaceAll(' ', ''), 'hex')
  rom.write(tick.join('').replaceAll(' ', ''), 0xa0, 'hex')
  rom.write('e90d00', 0xfff0, 'hex')
  return rom
}
