# Connects to itself through the port in its first argument, so that it holds both ends of each connection. It ends them in every way, from
# either side, and prints what the other side has seen.
import errno, hashlib, json, os, select, socket, struct, sys, threading, time

listener = socket.create_server(('127.0.0.1', int(os.environ['PORT'])))
socket.setdefaulttimeout(60)


def pair():
    client = socket.create_connection(('127.0.0.1', int(sys.argv[1])))
    client.sendall(b'!')
    while True:
        server = listener.accept()[0]
        # The proxy's own check connects too, and sends nothing.
        if server.recv(1) == b'!':
            for end in client, server:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            return client, server
        server.close()


def read(end):
    seen = bytearray()
    try:
        while chunk := end.recv(65536):
            seen += chunk
        how = 'FIN'
    except OSError as error:
        how = errno.errorcode.get(error.errno, 'timeout')
    return [seen.decode() if len(seen) < 20 else f'{len(seen)} {hashlib.sha1(seen).hexdigest()}', how]


def write(end):
    try:
        while True:
            end.sendall(b'x' * 1000)
    except OSError as error:
        return errno.errorcode.get(error.errno, 'timeout')


def fill(end):
    while select.select([], [end], [], 0.05)[1]:
        end.send(b'x' * 65536)


def reset(end):
    end.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack('ii', 1, 0))
    end.close()


def half_close(a, b):
    a.sendall(b'question'), a.shutdown(socket.SHUT_WR)
    question = read(b)
    b.sendall(b'answer'), b.close()
    return question + read(a)


def close(a, b):
    a.close()
    return read(b) + [write(b)]


def reset_at_once(a, b):
    reset(a)
    return read(b)


def reset_after_bytes(a, b):
    a.sendall(b'partial'), reset(a)
    return read(b)


def reset_after_many_bytes(a, b):
    a.sendall(b'y' * 10_000), reset(a)
    return read(b)


def reset_after_half_close(a, b):
    b.shutdown(socket.SHUT_WR), read(a)
    a.sendall(b'partial'), reset(a)
    return read(b)


def early_answer(a, b):
    fill(b)
    a.sendall(b'too large'), a.close()
    return read(b)


def early_answer_with_fin(a, b):
    fill(b)
    a.sendall(b'too large'), a.shutdown(socket.SHUT_WR), a.close()
    return read(b) + [write(b)]


def early_answer_read_after_the_upload(a, b):
    fill(b)
    a.sendall(b'too large'), a.close()
    return [write(b)] + read(b)


def reset_while_both_are_blocked(a, b):
    fill(a), fill(b), reset(a)
    return [write(b)]


def much_for_a_late_reader(a, b):
    fill_first = threading.Thread(target=lambda: (a.sendall(bytes(range(256)) * 100_000), a.close()))
    fill_first.start()
    fill_first.join(0.1)
    return read(b)


SCENARIOS = [
    half_close, close, reset_at_once, reset_after_bytes, reset_after_many_bytes, reset_after_half_close, early_answer,
    early_answer_with_fin, early_answer_read_after_the_upload, reset_while_both_are_blocked, much_for_a_late_reader,
]

while not os.path.exists('go'):
    time.sleep(0.05)
seen = {}
for scenario in SCENARIOS:
    for by in 'client', 'server':
        client, server = pair()
        seen[f'{scenario.__name__} by the {by}'] = scenario(*((client, server) if by == 'client' else (server, client)))
        client.close(), server.close()
print(json.dumps(seen), flush=True)
threading.Event().wait()
