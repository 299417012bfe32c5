namespace CasPaxos.Registers;

/// <summary>
/// The base of a decorator, such as one that counts or traces operations. Override what you need, and call the base.
/// Logs, large values and watches work through such a client as they do through the one inside it. The parts of logs
/// and of large values, and the notices for watches, do not pass the decorator.
/// </summary>
public abstract class DelegatingRegisterClient : IRegisterClient
{
    /// <summary>Makes a client that passes every call on.</summary>
    protected DelegatingRegisterClient(IRegisterClient inner) =>
        Inner = inner; // Unchecked: a provider without registers is made first, and its validation then says why.

    /// <inheritdoc/>
    public TimeProvider Time => Inner.Time;

    /// <summary>The client that gets the calls.</summary>
    protected internal IRegisterClient Inner { get; }

    /// <inheritdoc/>
    public virtual Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default) =>
        Inner.ExecuteAsync(key, operation, timeout, cancellationToken);

    /// <inheritdoc/>
    public virtual Task<Outcome> ReadPossiblyStaleAsync(
        RegisterKey key, CancellationToken cancellationToken = default) =>
        Inner.ReadPossiblyStaleAsync(key, cancellationToken);

    /// <inheritdoc/>
    public virtual Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default) =>
        Inner.ListAsync(query, cancellationToken);

    /// <inheritdoc/>
    public virtual Exception ToException(RegisterKey key, Outcome outcome) => Inner.ToException(key, outcome);
}

/// <summary>The one way to ask what a client can do beyond its interface. No decorator needs to know of it.</summary>
internal static class Capabilities
{
    /// <summary>Returns the client, or the first one inside it, that is of a type; null if none is.</summary>
    public static T? Find<T>(this IRegisterClient? client)
        where T : class =>
        client as T ?? (client as DelegatingRegisterClient)?.Inner.Find<T>();
}
