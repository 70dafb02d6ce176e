// Requests and answers are spelt out here and not made from the constants, so that a change of the wire fails these tests.
import { describe, expect, test as plain } from 'vitest'

/** Gives the answer to a request once there is one. */
type Pending = () => string | undefined

/**
 * One class that has just started, with a clock that stands still. It must have:
 * - the feed `said`, and `add(item)`, which pushes to it and returns how many items the object has;
 * - `pay(value)`, which returns the result of the effect `charge(value)`, and `addTo(workload, object, item)`, which calls `add` there;
 * - `join(request)`, which refuses a request without the header `name`. Its session has `said` too, and `say(text)`, which pushes
 *   "name: text" and returns the feed's next position. Its `closed()` pushes "name has left".
 */
export interface ClassLab {
  /** Passes a request, and lets the class come to rest. */
  send(request: string): Pending
  /** Moves the clock, and fires each timer at its time. */
  pass(ms: number): void
}

/** Where the implementations differ by design. */
export interface ClassTraits {
  /**
   * Whether a client's reads go on waiting when its request has been held for 20 s. A shard keeps them, since checking them again would
   * wake their objects. A shared heap forgets them, which costs it little and frees it of readers that have left.
   */
  readonly keepsIdleReads: boolean
}

const BAD_REQUEST = expect.stringMatching(/^E\{"code":"ERR_PROGRAM_BAD_REQUEST"/)

/** The rules of the protocol of classes (packages/interface/src/class-protocol.ts), one test for each. */
export function classCompliance(name: string, openLab: () => ClassLab, { keepsIdleReads }: ClassTraits): void {
  describe(`the protocol of classes: ${name}`, () => {
    const test = plain.extend('room', () => new Caller(openLab()))

    describe('a request', () => {
      test('reaches the object that it names, in each encoding', ({ room }) => {
        const requests = ['J["a","add",1]', 'P["a","add",1]', 'D[[1,2,3],"a","add",1]', 'J[ "\\u0061","add",1]', 'J["__proto__","add",1]']
        expect(requests.map((request) => room.ask(request))).toEqual(['J1', 'J2', 'J3', 'J4', 'J1'])
      })

      test('may name an object of 1,024 characters, and no longer one', ({ room }) => {
        const longest = '€'.repeat(1024)
        expect([room.call(longest, 'add', 1)(), room.join(longest, 'eva')]).toEqual(['J1', expect.stringMatching(/^J"/)])
        const tooLong = `${longest}x`
        const http = `["${tooLong}","GET","http://a/",[],{"check":"join"}]`
        for (const request of [
          `P["${tooLong}","add",1]`,
          `D[[1,2],"${tooLong}","add"]`,
          `F["${tooLong}","said",0]`,
          `H${http}`,
          `O${http}`,
        ])
          expect(room.ask(request)).toMatch(/ERR_PROGRAM_BAD_REQUEST.*at most 1024 characters/)
        expect(room.join(tooLong, 'max')).toEqual(BAD_REQUEST)
        expect(room.names()).toMatchObject({ names: [longest] })
      })

      test.for([
        '',
        'hello',
        'ÿ',
        'X["a","add"]',
        'J{',
        'J{}',
        'J["a"',
        'J[]',
        'J[1,"add"]',
        'D[[5]]',
        '!["new"]',
        'F["","said",0.5]',
        'W[]',
        'W[1,false,[]]',
        'W["c",false,[5]]',
        'W["c",false,[[-1,"","said",0]]]',
        'W["c",false,[[1,"","said","next"]]]',
        `W["${'c'.repeat(65)}",false,[]]`,
        'J["","_dwcp.sockets"]',
        'J["","_dwcp.sockets","other","l",1]',
        'J["","_dwcp.sockets","poll","l",-1]',
        'J["","_dwcp.sockets","send","l",1]',
        'J["","_dwcp.sockets","send","l",1,[null]]',
        `J["","_dwcp.sockets","send","${'l'.repeat(65)}",1,[]]`,
      ])('is refused if it is malformed, and leaves no object or link: %s', (request, { room }) => {
        expect(room.ask(request)).toEqual(BAD_REQUEST)
        expect([room.names(), room.poll(0)(), room.call('a', 'add', 1)()]).toMatchObject([{ names: [] }, 'Jnull', 'J1'])
      })

      test('for names gives the first in their order, and counts the rest', ({ room }) => {
        for (const object of ['b3', 'a', 'b1', 'c', 'b4', 'b2']) room.call(object, 'add', 1)
        expect(room.names('b', 'b1', 2)).toMatchObject({ names: ['b2', 'b3'], count: 3 })
      })
    })

    describe('the readers of a client', () => {
      test('wait with one request, which gives the reads that are over and keeps the others', ({ room }) => {
        for (const object of ['a', 'b']) room.call(object, 'add', 'first')
        const first = room.wait(false, [1, 'a', 'said', 1], [2, 'b', 'said', 1])
        expect(first()).toBeUndefined()
        room.call('b', 'add', 7)
        expect(first()).toBe('W[[2,["J7"]]]')
        room.call('a', 'add', 8)
        expect(room.wait(true)()).toBe('W[[1,["J8"]]]')
        expect(room.wait(true)()).toBe('Wnull')
      })

      test('add reads with a request that takes the place of the one before', ({ room }) => {
        for (const object of ['a', 'b']) room.call(object, 'add', 'first')
        const replaced = room.wait(false, [1, 'a', 'said', 1])
        const waiting = room.wait(true, [2, 'b', 'said', 1])
        room.call('a', 'add', 7)
        expect([replaced(), waiting()]).toEqual(['W[]', 'W[[1,["J7"]]]'])
      })

      test('are told to ask alone where the read would fail or make an object', ({ room }) => {
        room.call('a', 'add', 7)
        const answer = room.wait(false, [1, 'a', 'said', 0], [2, 'a', 'said', 5], [3, 'a', 'other', 0], [4, 'new', 'said', 0])
        expect([answer(), room.names()]).toMatchObject(['W[[1,["J7"]],[2],[3],[4]]', { names: ['a'] }])
      })

      test('get large events in several answers', ({ room }) => {
        for (const object of ['a', 'b']) room.call(object, 'add', '€'.repeat(200_000))
        const answers = [room.wait(false, [1, 'a', 'said', 0], [2, 'b', 'said', 0]), room.wait(true)]
        const event = [expect.stringMatching(/^J"€{200000}"$/)]
        expect(answers.map((answer) => valueOf(answer()))).toEqual([[[1, event]], [[2, event]]])
      })

      test('are answered after 20 s, and forgotten if they do not ask again', ({ room }) => {
        room.call('a', 'add', 'first')
        const waiting = room.wait(false, [1, 'a', 'said', 1])
        room.lab.pass(19_999)
        expect(waiting()).toBeUndefined()
        room.lab.pass(1)
        expect(waiting()).toBe(keepsIdleReads ? 'W[]' : 'Wnull')
        room.lab.pass(30_000)
        expect(room.wait(true)()).toBe('Wnull')
      })
    })

    test('one read of a feed waits until there are events, or for 20 s', ({ room }) => {
      const first = room.lab.send('F["a","said",0]')
      expect(first()).toBeUndefined()
      room.call('a', 'add', 7)
      const second = room.lab.send('F["a","said",1]')
      room.lab.pass(20_000)
      expect([first(), second()]).toEqual(['F[0,["J7"]]', 'F[1,[]]'])
    })

    describe('an effect', () => {
      const charge = { kind: 'function', name: 'charge' }

      test('is given to each new runner with the same key, until its first result has come', ({ room }) => {
        const replaced = room.lab.send('!["effects",0]')
        const waiting = room.lab.send('!["effects",0]')
        const paid = room.call('a', 'pay', 5)
        const [incarnation] = valueOf(replaced())
        expect(replaced()).toBe(`X["${incarnation}",[]]`)
        expect(waiting()).toBe(`X["${incarnation}",[[1,4,${JSON.stringify(charge)}]]]\0J[5]`)
        expect([room.ask('!["effects",0]'), paid()]).toEqual([waiting(), undefined])
        expect(['first', 'second'].map((text) => room.ask(`!["result",1]\0J"${text}"`))).toEqual(['J', 'J'])
        expect([paid(), room.ask('!["effects",0]')]).toEqual(['J"first"', undefined])
      })

      test('has a number that no other object uses, and its result or error reaches its own call', ({ room }) => {
        const calls = [room.call('a', 'pay', 1), room.call('b', 'pay', 2)]
        expect(room.effects(1)).toEqual([[2, 4, charge]])
        room.ask('!["result",2]\0J"paid"')
        room.ask('!["result",1]\0E{"code":"ERR_PROGRAM_THREW","name":"TypeError","message":"no","details":{}}')
        expect(calls.map((call) => valueOf(call()))).toMatchObject([{ name: 'TypeError', message: 'no' }, 'paid'])
      })

      test('is refused if it cannot fit into an answer, and large ones come one by one', ({ room }) => {
        expect(room.call('a', 'pay', 'x'.repeat((1 << 20) - 50))()).toMatch(/^E.*send it in parts/)
        for (const object of ['a', 'b']) room.call(object, 'pay', 'x'.repeat(600_000))
        expect([room.effects(0), room.effects(1)]).toEqual([[[1, 600_005, charge]], [[2, 600_005, charge]]])
      })

      test('calls another workload on a lane that no unfinished call has', ({ room }) => {
        for (const object of ['a', 'b']) room.call(object, 'addTo', 'bank', 'ann', 3)
        room.ask('!["result",1]\0J1')
        room.call('c', 'addTo', 'bank', 'ann', 3)
        const onLane = (id: number, lane: number): unknown[] => [
          id,
          expect.any(Number),
          { lane, kind: 'call', workload: 'bank', object: 'ann' },
        ]
        expect(room.effects(0)).toEqual([onLane(2, 2), onLane(3, 1)])
        expect(room.ask('!["effects",2]')).toMatch(/\0P\["ann","add",3\]\0\d+$/)
      })
    })

    describe('a gateway', () => {
      const say = (slot: number, number: number, text: string): unknown[] => ['call', slot, number, 'say', `J["${text}"]`, []]

      test('finds a session at its object alone, and none that the class has refused', ({ room }) => {
        const identity = room.join('a', 'eva')
        expect(identity).toMatch(/^J"\w+"$/)
        expect(room.sockets('b', 'join', 'max', 'join', false, 'http://a/', [])()).toMatch(/^E\{"code":"ERR_PROGRAM_THREW"/)
        const found = [room.sockets('a', 'find', 'eva'), room.sockets('b', 'find', 'eva'), room.sockets('b', 'find', 'max')]
        expect([...found.map((answer) => answer()), room.names()]).toMatchObject([identity, 'Jnull', 'Jnull', { names: ['a'] }])
      })

      test('makes a link with its first batch alone, and a batch that it repeats is carried out once', ({ room }) => {
        room.join('a', 'eva')
        const orders = [['attach', 1, 'eva'], say(1, 1, 'hi')]
        expect([2, 1, 1].map((batch) => room.send(batch, ...orders))).toEqual(['Jnull', 'Jtrue', 'Jtrue'])
        expect(valueOf(room.poll(0)())).toEqual([0, [['result', 1, 'J1', 1]]])
      })

      test('gets the notices of all objects with one poll, and each again until it has confirmed it', ({ room }) => {
        room.join('a', 'eva')
        room.join('b', 'max')
        room.send(1, ['attach', 1, 'eva'], ['attach', 2, 'max'])
        const replaced = room.poll(0)
        const waiting = room.poll(0)
        expect([replaced(), waiting()]).toEqual(['J[0,[]]', undefined])
        room.send(2, say(1, 1, 'hi'), say(2, 1, 'ho'))
        expect(waiting()).toBe('J[0,[["result",1,"J1",1],["result",2,"J1",1]]]')
        expect([0, 1, 2].map((from) => room.poll(from)())).toEqual([waiting(), 'J[1,[["result",2,"J1",1]]]', undefined])
      })

      test('gets each event once for all sockets that follow its feed, under a number of that feed alone', ({ room }) => {
        const objects = ['a', 'a', 'b']
        for (const [slot, object] of objects.entries()) {
          room.join(object, `s${slot}`)
          room.send(slot + 1, ['attach', slot, `s${slot}`], ['follow', slot, 9, 'said', 'oldest'])
        }
        const [, pages]: [number, (number | string)[][]] = valueOf(room.poll(0)())
        const [ofA = 0, , ofB = 0] = pages.map((page) => page[5])
        expect(pages).toEqual([ofA, ofA, ofB].map((watch, slot) => ['page', slot, '', 9, 0, watch]))
        expect(new Set([0, ofA, ofB]).size).toBe(3)
        room.call('b', 'add', 7)
        room.call('a', 'add', 8)
        expect(room.poll(3)()).toBe(`J[3,[["event",${ofB},"J7",0],["event",${ofA},"J8",0]]]`)
      })

      test('takes over a session from another, and gets the result of a repeated call without a second run', ({ room }) => {
        room.join('a', 'eva')
        room.send(1, ['attach', 1, 'eva'], say(1, 1, 'hi'))
        room.sockets('', 'send', 'other', 1, [['attach', 5, 'eva'], say(5, 1, 'hi'), say(5, 2, 'ho')])
        expect(room.poll(1)()).toBe('J[1,[["end",1,"the session has gone on elsewhere",false]]]')
        expect(room.sockets('', 'poll', 'other', 0)()).toBe('J[0,[["result",5,"J1",1],["result",5,"J2",2]]]')
      })

      test('ends the session of a client that has left, and cannot attach it again', ({ room }) => {
        room.join('a', 'eva')
        room.send(1, ['attach', 1, 'eva'], ['detach', 1, true])
        room.send(2, ['attach', 2, 'eva'])
        expect(room.poll(0)()).toBe('J[0,[["end",2,"the session has ended",false]]]')
        room.lab.pass(1)
        expect(room.ask('F["a","said",0]')).toBe('F[0,["J\\"eva has left\\""]]')
      })

      test('has its poll answered every 10 s, loses its link after 40 s of silence, and its sessions after 70 s', ({ room }) => {
        room.join('a', 'eva')
        room.send(1, ['attach', 1, 'eva'])
        const waiting = room.poll(0)
        room.lab.pass(10_000)
        expect(waiting()).toBe('J[0,[]]')
        room.lab.pass(20_000)
        expect(room.send(2)).toBe('Jtrue')
        room.lab.pass(40_000)
        expect(room.send(3)).toBe('Jnull')
        room.lab.pass(29_999)
        expect(room.sockets('a', 'find', 'eva')()).not.toBe('Jnull')
        room.lab.pass(1)
        expect(room.sockets('a', 'find', 'eva')()).toBe('Jnull')
      })

      test('gets large notices in several answers', ({ room }) => {
        room.join('a', 'eva')
        room.send(1, ['attach', 1, 'eva'], ['follow', 1, 9, 'said', 'next'])
        for (const _ of [1, 2]) room.call('a', 'add', '€'.repeat(200_000))
        expect([1, 2].map((from) => valueOf(room.poll(from)())[1].length)).toEqual([1, 1])
      })
    })
  })
}

/** Plays one client, one gateway and the node. */
class Caller {
  readonly lab: ClassLab

  constructor(lab: ClassLab) {
    this.lab = lab
  }

  ask(request: string): string | undefined {
    return this.lab.send(request)()
  }

  call(object: string, method: string, ...args: unknown[]): Pending {
    return this.lab.send(`J${JSON.stringify([object, method, ...args])}`)
  }

  names(prefix = '', after = '', limit = 10): unknown {
    return valueOf(this.ask(`N${JSON.stringify([prefix, after, limit])}`))
  }

  wait(hasEarlier: boolean, ...reads: unknown[][]): Pending {
    return this.lab.send(`W${JSON.stringify(['c', hasEarlier, reads])}`)
  }

  /** Gives the id, the length of the body and the fields of each effect. */
  effects(after: number): unknown {
    return valueOf(this.ask(`!["effects",${after}]`))[1]
  }

  sockets(object: string, ...request: unknown[]): Pending {
    return this.call(object, '_dwcp.sockets', ...request)
  }

  /** The session has the visitor's name as its id. */
  join(object: string, name: string): string | undefined {
    return this.sockets(object, 'join', name, 'join', false, 'http://a/', [['name', name]])()
  }

  send(batch: number, ...orders: unknown[][]): string | undefined {
    return this.sockets('', 'send', 'l', batch, orders)()
  }

  poll(from: number): Pending {
    return this.sockets('', 'poll', 'l', from)
  }
}

/** Reads the JSON between the letter of an answer and its body. */
function valueOf(answer: string | undefined): ReturnType<typeof JSON.parse> {
  return JSON.parse(answer?.split('\0')[0]?.slice(1) ?? '"no answer"')
}
