// The lint rules that are our own.

// This one demands a comment on what bounds a loop that has no condition of its own, because input from a peer must never decide how
// long we run. `for (;;)` and `while (true)` need a comment with the word "bounded" or "until" or with "ends when", "ends with" or "ends
// at", on the line above or inside the head of the loop.
const BOUND = /\b(bounded|until|ends (when|with|at))\b/i

const boundedLoop = {
  create(context) {
    const source = context.sourceCode
    const check = (node) => {
      const around = [
        ...source.getCommentsBefore(node),
        ...source.getCommentsInside(node).filter((comment) => comment.loc.start.line <= node.loc.start.line + 1),
      ]
      if (around.some((comment) => BOUND.test(comment.value))) return
      context.report({ node, message: 'A loop without a condition: say in a comment on the line above what it is bounded by.' })
    }
    const endless = (test) => test === null || test === undefined || (test.type === 'Literal' && Boolean(test.value))
    return {
      ForStatement: (node) => endless(node.test) && check(node),
      WhileStatement: (node) => endless(node.test) && check(node),
      DoWhileStatement: (node) => endless(node.test) && check(node),
    }
  },
}

// In `const [a, b] = [x, y]` a reader has to count to find the value of a name. `oxlint --fix` unpacks it.
const noPacking = {
  meta: { fixable: 'code' },
  create: (context) => ({
    VariableDeclarator(node) {
      const { id, parent } = node
      const init = node.init?.type === 'TSAsExpression' ? node.init.expression : node.init
      if (id.type !== 'ArrayPattern' || init?.type !== 'ArrayExpression') return
      if (init.elements.some((value) => value?.type === 'SpreadElement')) return
      const textOf = (part) => context.sourceCode.getText(part)
      const isPlain = (name) => name !== null && name.type !== 'AssignmentPattern' && name.type !== 'RestElement'
      const isTyped = id.typeAnnotation || (init !== node.init && textOf(node.init.typeAnnotation) !== 'const')
      const isFixable = !isTyped && id.elements.length === init.elements.length && id.elements.every(isPlain)
      const separator = parent.parent.type === 'ForStatement' ? ', ' : `\n${parent.kind} `
      const unpacked = () => id.elements.map((name, at) => `${textOf(name)} = ${textOf(init.elements[at])}`).join(separator)
      const fix = isFixable ? (fixer) => fixer.replaceText(node, unpacked()) : undefined
      context.report({ node, message: 'Declare each of these names by itself.', fix })
    },
  }),
}

// esbuild lowers `using` to variables of the whole function, and never resets them. So a loop that goes on after an error from such a block
// gets that error again in each later round.
const noCaughtUsing = {
  create: (context) => ({
    VariableDeclaration(node) {
      if (!node.kind.endsWith('using')) return
      let isTried = false
      for (let around = node.parent; around && !around.type.includes('Function'); around = around.parent) {
        isTried ||= around.type === 'TryStatement'
        if (isTried && /^(For|While|DoWhile)/.test(around.type))
          return context.report({ node, message: 'A loop that catches the errors of `using`: move this block into a function.' })
      }
    },
  }),
}

export default { meta: { name: 'dwcp' }, rules: { 'bounded-loop': boundedLoop, 'no-caught-using': noCaughtUsing, 'no-packing': noPacking } }
