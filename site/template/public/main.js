// DocFX passes a query to Lunr, for which colons, dashes and a few other signs are syntax. So a search for a setting
// or an option would fail. DocFX has no hook for the query, which is therefore cleaned on its way to the worker.
const post = Worker.prototype.postMessage

Worker.prototype.postMessage = function (message, ...rest) {
  if (typeof message?.q === 'string') {
    // Only the last part of a word with dashes is required, because the index lacks words such as "in" and "may".
    const words = message.q.split(/[\s+:^~.()\\]+/).map(word => word.split('-').filter(Boolean))
    const terms = words.flatMap(parts => parts.map((part, i) => (i === parts.length - 1 ? `+${part}` : part)))
    message = { q: terms.join(' ') }
  }

  post.call(this, message, ...rest)
}

export default {}
