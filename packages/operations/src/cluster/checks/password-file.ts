import { readPassword } from '@reknit/members';
import { orElse } from '../../common/files.js';
import { passwordWarnings } from '../../common/password-warnings.js';

/** A file that cannot be read is an obstacle, which another check reports. */
export const passwordFileWarnings = (file: string | undefined): readonly string[] =>
  file === undefined ? [] : orElse(() => passwordWarnings(file, readPassword(file)), []);
