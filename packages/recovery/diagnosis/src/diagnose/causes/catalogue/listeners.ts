// A program runs, but not at the address at which it is asked.
import { say } from '@reknit/base/codes';
import type { CauseEntry, Finding } from '../cause-entry.js';
import { portOf } from '../log/mentions.js';
import { movedListenersIn } from '../picture/differences.js';
import type { Misdirection } from '../picture/look.js';

const missedServer = ({ asked, server, isComponent, listeners }: Misdirection): Finding => ({
  summary: say('cause.not-listening.elsewhere', { asked, server, listeners: listeners.slice(0, 3) }),
  support: 'observed',
  location: 'dependency',
  blamed: { kind: isComponent ? 'component' : 'process', name: server },
  nextStep: say('fix.not-listening.elsewhere', { asked, server }),
});

export const notListening: CauseEntry = {
  name: 'not-listening',
  precedence: 440,
  location: 'process',
  afterChange: 'own',
  meaning: 'The program runs, but does not listen on the port that is probed, or at the address that its caller asks.',
  fromState({ ports, probe, state, picture }) {
    const missed = picture?.misdirections?.find(({ taker }) => taker === undefined);
    if (missed !== undefined) return missedServer(missed);
    if (ports === undefined || probe?.outcome !== 'refused') return undefined;
    const { gone = [], added = [] } = picture === undefined ? {} : movedListenersIn(picture);
    const probed = gone.find((each) => portOf(each) === ports.probed);
    // A program that is still starting may have opened only a random port in place of its last one.
    if (probed !== undefined && added.length >= gone.length)
      return {
        summary: say('cause.not-listening.moved', { listeners: added.slice(0, 3), probed }),
        support: 'observed',
        location: 'deployment',
        nextStep: say('fix.not-listening.moved', { probed }),
      };
    if (ports.listening.includes(ports.probed)) return undefined;
    // It was well on other ports, which it still has, so the probe has changed.
    const { usual = [] } = ports;
    const hasNewProbe = usual.length > 0 && usual.every((port) => port !== ports.probed && ports.listening.includes(port));
    if (state === 'failing' && !hasNewProbe)
      return {
        summary: say('cause.not-listening', { port: ports.probed }),
        support: 'guessed',
        nextStep: say('fix.not-listening.closed'),
      };
    if (state !== 'failing' && (state !== 'starting' || ports.listening.every((port) => usual.includes(port)))) return undefined;
    return {
      summary: say('cause.not-listening.other-port', { listening: ports.listening.join(', '), probed: ports.probed }),
      support: 'guessed',
      location: 'deployment',
    };
  },
  texts: {
    'cause.not-listening': 'it has stopped listening on port {port}',
    'cause.not-listening.elsewhere': '{server} listens on {listeners}, but is called at {asked}',
    'fix.not-listening.elsewhere': 'make {server} listen on {asked}, or correct that address in its caller',
    'cause.not-listening.loopback': 'it listens only on the loopback address, which other hosts cannot reach',
    'cause.not-listening.moved': 'it now listens on {listeners}, but is probed at {probed}',
    'cause.not-listening.other-port': 'it listens on port {listening}, but port {probed} is probed',
    'fix.not-listening': 'make it listen on $PORT, or correct  ports:  and the probe',
    'fix.not-listening.moved': 'make it listen on {probed} again, or correct the probe and its callers',
    'fix.not-listening.closed': 'look in its log for why its server closed',
    'fix.not-listening.loopback': 'make it listen on the address that its callers use',
  },
};
