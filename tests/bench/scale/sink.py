"""usage: sink.py PORT. Accepts and closes connections on every loopback address."""
import socket
import sys

listener = socket.socket()
listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
listener.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b'lo')
listener.bind(('', int(sys.argv[1])))
listener.listen(4096)
while True:
    listener.accept()[0].close()
