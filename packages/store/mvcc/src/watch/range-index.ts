// Finds the intervals that contain a key. It is an AVL tree ordered by interval start, whose nodes know how far their subtree
// reaches (the interval tree of Cormen et al., 17.3). A query takes logarithmic time for each result, whatever the intervals are.
import { assert } from '@reknit/base';

interface Node<Item> {
  readonly from: string;
  /** It is undefined if the interval has no end. */
  readonly to: string | undefined;
  readonly item: Item;
  /** Tells intervals with the same start apart. */
  readonly order: number;
  left: Node<Item> | undefined;
  right: Node<Item> | undefined;
  height: number;
  /** The furthest end in this subtree. */
  furthest: string | undefined;
}

export class RangeIndex<Item> {
  #root: Node<Item> | undefined;
  readonly #orders = new Map<Item, number>();
  #nextOrder = 0;

  add(from: string, to: string | undefined, item: Item): void {
    const order = this.#nextOrder++;
    this.#orders.set(item, order);
    const node = { from, to, item, order, left: undefined, right: undefined, height: 1, furthest: to };
    this.#root = inserted(this.#root, node);
  }

  remove(from: string, item: Item): void {
    const order = this.#orders.get(item);
    assert(order !== undefined, 'a range is removed once, after it was added');
    this.#orders.delete(item);
    this.#root = removed(this.#root, from, order);
  }

  /** Appends the items whose interval contains `key`. */
  find(key: string, found: Item[]): void {
    if (this.#root !== undefined) findBelow(this.#root, key, found);
  }
}

function findBelow<Item>(node: Node<Item>, key: string, found: Item[]): void {
  if (!reaches(node.furthest, key)) return;
  if (node.left !== undefined) findBelow(node.left, key, found);
  if (node.from > key) return;
  if (reaches(node.to, key)) found.push(node.item);
  if (node.right !== undefined) findBelow(node.right, key, found);
}

const reaches = (to: string | undefined, key: string): boolean => to === undefined || to > key;

const precedes = <Item>(from: string, order: number, node: Node<Item>): boolean =>
  from < node.from || (from === node.from && order < node.order);

function inserted<Item>(node: Node<Item> | undefined, fresh: Node<Item>): Node<Item> {
  if (node === undefined) return fresh;
  if (precedes(fresh.from, fresh.order, node)) node.left = inserted(node.left, fresh);
  else node.right = inserted(node.right, fresh);
  return balanced(node);
}

function removed<Item>(node: Node<Item> | undefined, from: string, order: number): Node<Item> | undefined {
  assert(node !== undefined, 'what is indexed is found');
  if (node.order === order) return withoutTop(node);
  if (precedes(from, order, node)) node.left = removed(node.left, from, order);
  else node.right = removed(node.right, from, order);
  return balanced(node);
}

/** Removes the root of a subtree, whose successor takes its place. */
function withoutTop<Item>(node: Node<Item>): Node<Item> | undefined {
  if (node.left === undefined) return node.right;
  if (node.right === undefined) return node.left;
  let next = node.right;
  while (next.left !== undefined) next = next.left;
  next.right = removed(node.right, next.from, next.order);
  next.left = node.left;
  return balanced(next);
}

function balanced<Item>(node: Node<Item>): Node<Item> {
  const lean = heightOf(node.left) - heightOf(node.right);
  if (lean > 1) {
    const left = node.left!;
    if (heightOf(left.left) < heightOf(left.right)) node.left = rotatedLeft(left);
    return rotatedRight(node);
  }
  if (lean < -1) {
    const right = node.right!;
    if (heightOf(right.right) < heightOf(right.left)) node.right = rotatedRight(right);
    return rotatedLeft(node);
  }
  return summedUp(node);
}

function rotatedRight<Item>(node: Node<Item>): Node<Item> {
  const top = node.left!;
  node.left = top.right;
  top.right = summedUp(node);
  return summedUp(top);
}

function rotatedLeft<Item>(node: Node<Item>): Node<Item> {
  const top = node.right!;
  node.right = top.left;
  top.left = summedUp(node);
  return summedUp(top);
}

function summedUp<Item>(node: Node<Item>): Node<Item> {
  const { left, right } = node;
  node.height = 1 + Math.max(heightOf(left), heightOf(right));
  node.furthest = node.to;
  if (left !== undefined) node.furthest = further(node.furthest, left.furthest);
  if (right !== undefined) node.furthest = further(node.furthest, right.furthest);
  return node;
}

const heightOf = <Item>(node: Node<Item> | undefined): number => (node === undefined ? 0 : node.height);

const further = (one: string | undefined, other: string | undefined): string | undefined =>
  one === undefined || other === undefined ? undefined : one > other ? one : other;
