import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { optionsLine, optionsText, unitText } from './unit-files.js'

const hasSystemd = spawnSync('systemd-analyze', ['--version']).status === 0

test.skipIf(!hasSystemd)('systemd finds no fault with the unit, whatever the path of the command has', () => {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-unit-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const text = unitText([process.execPath, '/opt/a "b" 100%z $HOME\\q/main.js'], '/var/lib/a b', '')
  expect(text).toContain(String.raw` "/opt/a \"b\" 100%%z $$HOME\\q/main.js" node --identity identity --api 127.0.0.1:7480 $OPTIONS`)
  writeFileSync(join(folder, 'dwcp.service'), text)
  const { status, stderr } = spawnSync('systemd-analyze', ['verify', join(folder, 'dwcp.service')], { encoding: 'utf8' })
  expect({ status, faults: stderr.split('\n').filter((line) => line.includes('dwcp.service')) }).toEqual({ status: 0, faults: [] })
})

test('systemd waits a minute longer than the node may take, and keeps its home mounted', () => {
  const textFor = (...words: string[]): string => unitText(['dwcp'], '/srv/dwcp', optionsText('', words))
  expect(textFor()).toMatch(/^RequiresMountsFor=\/srv\/dwcp$.*^TimeoutStopSec=210$/ms)
  expect(textFor('--shutdown-timeout', '5min', '--dir', 'a b', '--drain-timeout=0s')).toContain('TimeoutStopSec=360\n')
})

test('an option stays one word, and cannot add a line', () => {
  expect(optionsLine(['--listen', '[::1]:7400'])).toBe('OPTIONS=--listen [::1]:7400')
  expect(optionsLine(['--dir', 'a "b" $c\\', ''])).toBe(String.raw`OPTIONS="--dir \"a \\\"b\\\" \$c\\\\\" \"\""`)
  expect(() => optionsLine(['a\nNODE_OPTIONS=b'])).toThrow('control character')
})

test('new options replace the former ones, and nothing else', () => {
  const former = '# mine\nOPTIONS=--listen a:1 \\\n  --no-relay\nNODE_OPTIONS=--x\n'
  expect(optionsText(former, [])).toBe(former)
  const next = optionsText(former, ['--dir', 'a b'])
  expect(next).toBe('OPTIONS="--dir \\"a b\\""\n# mine\nNODE_OPTIONS=--x\n')
  expect(optionsText(next, ['--dir', 'a b'])).toBe(next)
})

test('the options that name the group are not dropped', () => {
  const former = 'OPTIONS=--group east --cluster lab-2\n'
  expect(() => optionsText(former, ['--no-relay'])).toThrow('has --group')
  expect(() => optionsText(former, ['--group', 'east'])).toThrow('has --cluster')
})
