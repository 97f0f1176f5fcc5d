// Runs the commands of docs/containers.md as they are written. Without a kubelet, `kubectl exec` enters the pod's sandbox itself.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { CONTAINERS, outputOf, start } from './sandbox.mjs';

const PAGE = readFileSync(`${CONTAINERS}/../docs/containers.md`, 'utf8');
const BLOCKS = [...PAGE.matchAll(/```sh\n(.*?)```/gs)].map(([, block]) => block);
const KUBECTL = `kubectl() {
  if [ "$1" != exec ]; then command kubectl "$@"; return; fi
  if [ "$2" = -i ]; then sh "enter-$3" "\${@:5}"; else sh "enter-$2" "\${@:4}" < /dev/null; fi
}`;

/** @param words occur in exactly one block @param changes what a reader would adapt */
export function runManual(words, changes = {}) {
  const found = BLOCKS.filter((block) => block.includes(words));
  assert.equal(found.length, 1, `blocks with "${words}"`);
  const adapted = Object.entries({ 'containers/chart': `${CONTAINERS}/chart`, ...changes });
  const script = adapted.reduce((text, [from, to]) => text.replaceAll(from, to), found[0]);
  return outputOf(start('timeout', ['10m', 'bash', '-ec', `${KUBECTL}\n${script}`]));
}
