/** White space counts as part of a password, and no editor shows it. */
export function passwordWarnings(file: string, password: string): readonly string[] {
  if (!/\s$/.test(password)) return [];
  const what = password.endsWith('\r') ? 'a carriage return (CR)' : 'white space';
  return [`the password in ${file} ends in ${what}, which counts as part of it; remove that unless it is meant`];
}
