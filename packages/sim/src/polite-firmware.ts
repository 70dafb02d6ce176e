/** The `args` of a definition with which {@link politeFirmware} appends its notes to the file `log`. */
export function politeArgs(log: string): string[] {
  return ['-chardev', `file,id=life,path=${log},append=on`, '-device', 'isa-debugcon,chardev=life']
}

/** A guest for `-bios` that notes a B when it boots. A second after its power button is pressed, it notes an S and powers off. */
export function politeFirmware(): Buffer {
  const start = [
    'fa 66b91b000000 0f32 80e4f7 0f30 bc0010', // no APIC, so that the PIC reaches the processor; a stack
    'b011e620 b008e621 b004e621 b003e621 b0fee621', // the PIC passes only the timer, as interrupt 8, and needs no acknowledgement
    '66b8400b0080 baf80c 66ef b2fc 66b801060000 66ef', // the registers of ACPI are at the port 0x600
    '66b8800b0080 b2f8 66ef b2fc b001 ee', // and are switched on
    'ba0206 b80001 ef b042 e6e9 b91400', // so is the power button; note the B; 20 ticks are left
    'b034e643 b00be640 b0e9e640 66c7062000a00000f0 fbf4', // 20 ticks a second, which go to top; sleep
  ]
  const tick = [
    'bc0010 ba0006 ed f6c401 740c e20a', // top: drop the return address; sleep unless the button was pressed and no tick is left
    'b053 e6e9 b204 b80020 ef fbf4', // note the S; power off; sleep
  ]
  const rom = Buffer.alloc(65536)
  rom.write(start.join('').replaceAll(' ', ''), 'hex')
  rom.write(tick.join('').replaceAll(' ', ''), 0xa0, 'hex')
  rom.write('e90d00', 0xfff0, 'hex')
  return rom
}
