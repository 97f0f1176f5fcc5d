# Prints what its process has inherited, and writes in awkward ways. Then it waits for SIGTERM, or exits with the code in its argument.
trap 'echo "got TERM"; exit 0' TERM
for part in environ limits status; do cat /proc/$$/$part > "$SEEN.$part"; done
readlink /proc/$$/fd/0 /proc/$$/cwd
printf 'bytes \377\000\r\n'
echo 'through the path' >> /dev/stderr
seq 100000 >&2
[ "$1" = wait ] || exit "$1"
echo waiting
while :; do sleep 0.1 & wait; done
