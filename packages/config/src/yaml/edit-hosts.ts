// Changes the hosts of a running fleet in the text of a reknit.yaml, and keeps everything else, including the comments.
import { parseDocument } from 'yaml';

/** The text must be well-formed. The result lets nodes without data join the cluster that runs. */
export function withChangedHosts(text: string, hosts: Readonly<Record<string, string>>): string {
  const document = parseDocument(text);
  document.setIn(['fleet', 'hosts'], document.createNode(hosts));
  document.setIn(['cluster', 'state'], 'existing');
  return document.toString({ lineWidth: 0 });
}
