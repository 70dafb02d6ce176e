// The servers of the test guest in the LAN lab. A datagram to UDP port 6379 is a command for Redis, whose answer goes back. A client of
// TCP port 5001 sends two numbers of 8 bytes and then as many bytes as the first says. It gets as many as the second says.
#include <netinet/in.h>
#include <stdint.h>
#include <sys/socket.h>
#include <unistd.h>

static char bytes[256 << 10];

static int open_socket(int type, uint32_t host, int port, int (*use)(int, const struct sockaddr*, socklen_t)) {
  const struct sockaddr_in address = {AF_INET, htons(port), {htonl(host)}};
  const int fd = socket(AF_INET, type, 0);
  if (use(fd, (const struct sockaddr*)&address, sizeof address) != 0) _exit(1);
  return fd;
}

static void serve_commands(void) {
  const int udp = open_socket(SOCK_DGRAM, INADDR_ANY, 6379, bind);
  const int redis = open_socket(SOCK_STREAM, INADDR_LOOPBACK, 6379, connect);
  for (;;) {
    struct sockaddr_in client;
    socklen_t length = sizeof client;
    ssize_t count = recvfrom(udp, bytes, sizeof bytes, 0, (struct sockaddr*)&client, &length);
    if (count <= 0 || write(redis, bytes, count) != count || (count = read(redis, bytes, sizeof bytes)) <= 0) _exit(1);
    sendto(udp, bytes, count, 0, (struct sockaddr*)&client, length);
  }
}

static size_t at_most(int64_t left) { return left < (int64_t)sizeof bytes ? left : sizeof bytes; }

int main(void) {
  if (fork() == 0) serve_commands();
  const int server = open_socket(SOCK_STREAM, INADDR_ANY, 5001, bind);
  listen(server, 1);
  for (;;) {
    const int client = accept(server, 0, 0);
    int64_t left[2];
    ssize_t count = recv(client, left, sizeof left, MSG_WAITALL);
    while (count > 0 && left[0] > 0) left[0] -= count = read(client, bytes, at_most(left[0]));
    while (count > 0 && left[1] > 0) left[1] -= count = send(client, bytes, at_most(left[1]), MSG_NOSIGNAL);
    close(client);
  }
}
