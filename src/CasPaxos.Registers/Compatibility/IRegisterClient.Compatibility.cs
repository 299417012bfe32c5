namespace CasPaxos.Registers;

public partial interface IRegisterClient
{
    /// <summary>
    /// The former way to list. A client that implements it need not implement the one with a <see cref="ListQuery"/>.
    /// It is protected, so that callers still get the extension of the same name, which works with every client.
    /// </summary>
    protected Task<RegisterPage> ListAsync(
        string prefix, RegisterKey? after, int limit, CancellationToken cancellationToken) =>
        throw new NotSupportedException($"{GetType()} cannot list. Implement ListAsync(ListQuery) in it.");

    private Task<RegisterPage> ListByPrefixAsync(ListQuery query, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(query);
        return query is { Through: null, WithValues: false }
            ? ListAsync(query.Prefix, query.After, query.Limit, cancellationToken)
            : throw new NotSupportedException(
                $"{GetType()} cannot list with Through or WithValues. Implement ListAsync(ListQuery) in it.");
    }
}
