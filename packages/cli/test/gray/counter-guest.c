// A guest without an operating system, so that a failover costs no boot of Linux. For each TCP segment with data it raises a counter,
// syncs it to its disk, and answers. It drives legacy virtio devices, and keeps no state of connections: the door repeats what is lost.
//
// The disk begins with 128 sectors that hold the last 128 counts. The next 64 KiB never change. Each boot checks both.
typedef unsigned char u8;
typedef unsigned short u16;
typedef unsigned u32;

enum { SLOTS = 128, WORDS = 128, QUEUE = 256, BUFFERS = 64, REMEMBERED = 16 };
enum { NET_HEADER = 10, IP = NET_HEADER + 14, TCP = IP + 20, DATA = TCP + 20, FIN = 1, SYN = 2, RST = 4, ACK = 16 };
enum { READ = 0, WRITE = 1, FLUSH = 4, HAS_FLUSH = 1 << 9, NEXT = 1, DEVICE_WRITES = 2 };

struct descriptor { u32 address, high, length; u16 flags, next; };
struct queue {
  struct descriptor descriptors[QUEUE];
  u16 flags, offered, offers[QUEUE];
  struct __attribute__((aligned(4096))) { u16 flags, count; struct { u32 id, length; } ring[QUEUE]; } used;
  u16 port, number, taken;
};
struct answer { u32 boot, count_at_boot, count, is_damaged; };

static volatile struct queue received, sent, disk;
static u16 net_port, disk_port;
static u8 buffers[BUFFERS][2048];
static u32 sectors[2 * SLOTS][WORDS];
static struct answer state;

asm(".text; .align 4; .long 0x1badb002, 0, -0x1badb002\n" // Multiboot
    ".globl _start; _start: mov $0x90000, %esp; lgdt gdt; ljmp $8, $main\n"
    ".align 8; gdt: .word 15; .long gdt; .word 0; .quad 0x00cf9b000000ffff\n"
    // An interrupt drops its frame, and returns from `halt` with interrupts off.
    "halt: sti; 1: hlt; jmp 1b; woken: add $12, %esp; ret");
void halt(void), woken(void);

static void out8(u16 port, u8 value) { asm volatile("outb %0, %1" ::"a"(value), "d"(port) : "memory"); }
static void out16(u16 port, u16 value) { asm volatile("outw %0, %1" ::"a"(value), "d"(port) : "memory"); }
static void out32(u16 port, u32 value) { asm volatile("outl %0, %1" ::"a"(value), "d"(port) : "memory"); }
static u8 in8(u16 port) { u8 value; asm volatile("inb %1, %0" : "=a"(value) : "d"(port) : "memory"); return value; }
static u32 in32(u16 port) { u32 value; asm volatile("inl %1, %0" : "=a"(value) : "d"(port) : "memory"); return value; }

static void enable_interrupts(void) {
  static u32 gates[48][2];
  for (int at = 0; at < 48; at++) gates[at][0] = 8 << 16 | ((u32)woken & 0xffff), gates[at][1] = ((u32)woken & 0xffff0000) | 0x8e00;
  struct __attribute__((packed)) { u16 limit; void *base; } table = {sizeof gates - 1, gates};
  asm volatile("lidt %0" ::"m"(table) : "memory");
  // Both PICs need no acknowledgement, and pass only the lines of PCI.
  static const u8 steps[][2] = {{0x20, 0x11}, {0x21, 32}, {0x21, 4}, {0x21, 3}, {0x21, 0xfb}, {0xa0, 0x11}, {0xa1, 40}, {0xa1, 2}, {0xa1, 3}, {0xa1, 0xf1}};
  for (int at = 0; at < 10; at++) out8(steps[at][0], steps[at][1]);
}

static u16 open_device(u32 id, u32 features) {
  u32 address = 0x80000000;
  while (out32(0xcf8, address), in32(0xcfc) != id) address += 1 << 11;
  out32(0xcf8, address + 4), out16(0xcfc, 7), out32(0xcf8, address + 16);
  u16 port = in32(0xcfc) & ~3;
  out8(port + 18, 0), out8(port + 18, 3), out32(port + 4, features);
  return port;
}

static void open_queue(volatile struct queue *queue, u16 port, u16 number) {
  queue->port = port, queue->number = number;
  out16(port + 14, number), out32(port + 8, (u32)queue >> 12);
}

static void describe(volatile struct queue *queue, u16 at, volatile void *data, u32 length, u16 flags) {
  queue->descriptors[at] = (struct descriptor){(u32)data, 0, length, flags, at + 1};
}

static void offer(volatile struct queue *queue, u16 first) {
  asm volatile("" ::: "memory");
  queue->offers[queue->offered % QUEUE] = first;
  queue->offered++;
  out16(queue->port + 16, queue->number);
}

static u32 take(volatile struct queue *queue) {
  while (in8(net_port + 19), in8(disk_port + 19), queue->used.count == queue->taken) halt();
  return queue->used.ring[queue->taken++ % QUEUE].id;
}

static int use_disk(u32 type, u32 sector, u32 bytes) {
  volatile u32 header[4] = {type, 0, sector, 0};
  volatile u8 status = 1;
  describe(&disk, 0, header, sizeof header, NEXT);
  if (bytes) describe(&disk, 1, sectors[sector], bytes, type == READ ? NEXT | DEVICE_WRITES : NEXT);
  describe(&disk, bytes ? 2 : 1, &status, 1, DEVICE_WRITES);
  offer(&disk, 0), take(&disk);
  return status == 0;
}

static void recover(void) {
  asm volatile("rdtsc" : "=a"(state.boot)::"edx");
  while (!use_disk(READ, 0, sizeof sectors)) continue;
  for (u32 slot = 0; slot < SLOTS; slot++)
    if (sectors[slot][0] > state.count) state.count = sectors[slot][0];
  state.count_at_boot = state.count;
  for (u32 slot = 0; slot < SLOTS; slot++) {
    u32 age = (state.count - slot) % SLOTS, count = age > state.count ? 0 : state.count - age;
    for (u32 word = 0; word < WORDS; word++)
      state.is_damaged |= sectors[slot][word] != count || sectors[SLOTS + slot][word] != (slot * WORDS + word) * 2654435761u;
  }
}

static int raise_count(void) {
  u32 count = state.count + 1;
  for (u32 word = 0; word < WORDS; word++) sectors[count % SLOTS][word] = count;
  if (!use_disk(WRITE, count % SLOTS, 512) || !use_disk(FLUSH, 0, 0)) return 0;
  return state.count = count;
}

static u32 get(u8 *from, int bytes) { return bytes ? get(from, bytes - 1) << 8 | from[bytes - 1] : 0; }
static void put(u8 *to, int bytes, u32 value) { for (; bytes--; value >>= 8) to[bytes] = value; }
static void swap(u8 *at, int bytes) { for (u8 *end = at + bytes, held; at < end; at++) held = *at, *at = at[bytes], at[bytes] = held; }

static void put_checksum(u8 *to, u8 *from, int bytes, u32 sum) {
  put(to, 2, 0);
  for (int at = 0; at < bytes; at += 2) sum += get(from + at, 2);
  while (sum >> 16) sum = (sum & 0xffff) + (sum >> 16);
  put(to, 2, ~sum);
}

// Turns the frame into its answer, and sends that.
static void serve(u8 *frame) {
  // A segment that is repeated while the disk is slow gets the same answer again.
  static struct { u32 sequence, ports; struct answer answer; } last[REMEMBERED];
  if (get(frame + IP - 2, 3) != 0x080045 || frame[IP + 9] != 6) return;
  u32 flags = frame[TCP + 13], ports = get(frame + TCP, 4), sequence = get(frame + TCP + 4, 4), length = 0;
  u32 asked = get(frame + IP + 2, 2) - 20 - (frame[TCP + 12] >> 4) * 4;
  if (flags & RST || !(asked || flags & (SYN | FIN))) return;
  if (asked) {
    int at = 0;
    while (at < REMEMBERED && (last[at].sequence != sequence || last[at].ports != ports)) at++;
    if (at == REMEMBERED) {
      if (!raise_count()) return;
      at = state.count % REMEMBERED, last[at].sequence = sequence, last[at].ports = ports, last[at].answer = state;
    }
    *(struct answer *)(frame + DATA) = last[at].answer, length = sizeof state;
  }
  swap(frame + NET_HEADER, 6), swap(frame + IP + 12, 4), swap(frame + TCP, 2), swap(frame + TCP + 4, 4);
  put(frame + IP + 2, 2, 40 + length), put_checksum(frame + IP + 10, frame + IP, 20, 0);
  put(frame + TCP + 8, 4, sequence + (asked ?: 1));
  put(frame + TCP + 12, 4, 5 << 28 | (ACK | (flags & SYN) | (flags & FIN ? RST : 0)) << 16 | 4096);
  put_checksum(frame + TCP + 16, frame + IP + 12, 28 + length, 6 + 20 + length);
  describe(&sent, 0, frame, DATA + length, 0), offer(&sent, 0), take(&sent);
}

void main(void) {
  enable_interrupts();
  net_port = open_device(0x10001af4, 0), disk_port = open_device(0x10011af4, HAS_FLUSH);
  open_queue(&received, net_port, 0), open_queue(&sent, net_port, 1), open_queue(&disk, disk_port, 0);
  out8(net_port + 18, 7), out8(disk_port + 18, 7);
  recover();
  for (int at = 0; at < BUFFERS; at++) describe(&received, at, buffers[at], sizeof buffers[at], DEVICE_WRITES), offer(&received, at);
  for (;;) {
    u32 at = take(&received);
    serve(buffers[at]), offer(&received, at);
  }
}
