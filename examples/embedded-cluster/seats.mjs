// Reserves seats so that each is taken once, whatever fails. These functions work with any client.
import { compare, EtcdError } from 'reknit';

const ATTEMPTS_MAX = 10;

/**
 * Takes the seat for the guest if it is free, and returns who has it now. An attempt whose outcome is unknown is repeated, which is
 * safe because the second attempt recognises the success of the first.
 */
export async function reserve(client, seat, guest) {
  const claim = client.prefixed('seats/').txn().if(compare.absent(seat)).put(seat, guest).else().get(seat);
  for (let attempt = 1; ; attempt++) {
    try {
      const { succeeded, values } = await claim.commit();
      return succeeded ? guest : values[0];
    } catch (error) {
      if (!(error instanceof EtcdError) || error.outcome !== 'unknown' || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

export async function guests(client) {
  const seats = await client.prefixed('seats/').list();
  return new Map(seats.map(({ key, value }) => [key, value]));
}
