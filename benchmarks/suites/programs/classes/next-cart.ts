import Cart from './cart.js'

/** The version to which carts are upgraded. */
export default class NextCart extends Cart {
  total(): number {
    return [...this.items.values()].reduce((sum, count) => sum + count, 0)
  }
}
