# Prints what its process has inherited, and writes in awkward ways. Then it waits for SIGTERM, or exits with the code in its argument.
import os, signal, sys

for part in 'environ', 'limits', 'status':
    with open(f'/proc/self/{part}', 'rb') as source, open(f'{os.environ["SEEN"]}.{part}', 'wb') as copy:
        copy.write(source.read())
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
print(os.readlink('/proc/self/fd/0'), os.getcwd(), sys.stdout.isatty(), os.get_blocking(1), flush=True)
os.write(1, b'bytes \xff\x00\r\n')
print('x' * 1_000_000, file=sys.stderr, flush=True)
if sys.argv[1] != 'wait':
    sys.exit(int(sys.argv[1]))
print('waiting', flush=True)
print('got', signal.sigwait([signal.SIGTERM]).name[3:])
