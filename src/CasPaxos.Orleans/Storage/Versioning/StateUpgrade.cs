namespace CasPaxos.Orleans.Storage;

/// <summary>Reads and writes states as any class of a chain of upgrades.</summary>
internal interface IStateChain
{
    T? Read<T>(GrainStateRecord record, object? owner);

    GrainStateRecord Write<T>(T? state, StateWrite write);
}

/// <summary>How a state is to be written.</summary>
/// <param name="Owner">The grain's state object.</param>
/// <param name="Version">The version to store.</param>
/// <param name="IsBinary">True if the settings ask for the binary serializer.</param>
internal readonly record struct StateWrite(object Owner, int Version, bool IsBinary);

/// <summary>An application's way from one class of a state to the next, and perhaps back.</summary>
internal abstract class StateUpgrade(Type from, Type to, bool hasDowngrade)
{
    public Type From => from;

    public Type To => to;

    public bool HasDowngrade => hasDowngrade;

    public abstract object Upgrade(object state);

    public abstract object Downgrade(object state);

    /// <summary>Reads a record as <see cref="From"/>, and upgrades it.</summary>
    public abstract object? Read(IStateChain chain, GrainStateRecord record, object? owner);

    /// <summary>Downgrades a state, and writes it as <see cref="From"/>.</summary>
    public abstract GrainStateRecord Write(IStateChain chain, object? state, StateWrite write);
}

internal sealed class StateUpgrade<TOld, TNew>(Func<TOld, TNew> upgrade, Func<TNew, TOld>? downgrade)
    : StateUpgrade(typeof(TOld), typeof(TNew), downgrade is not null)
{
    public override object Upgrade(object state) => Convert(upgrade, (TOld)state, nameof(upgrade))!;

    public override object Downgrade(object state) => Convert(downgrade!, (TNew)state, nameof(downgrade))!;

    public override object? Read(IStateChain chain, GrainStateRecord record, object? owner) =>
        chain.Read<TOld>(record, owner) is { } old ? Convert(upgrade, old, nameof(upgrade)) : default;

    public override GrainStateRecord Write(IStateChain chain, object? state, StateWrite write) =>
        chain.Write(state is null ? default : Convert(downgrade!, (TNew)state, nameof(downgrade)), write);

    private static TTo Convert<TFrom, TTo>(Func<TFrom, TTo> convert, TFrom state, string what)
    {
        TTo converted;
        try
        {
            converted = convert(state);
        }
        catch (Exception failure)
        {
            // The application's message may quote the state, so only the inner exception has it.
            throw new InvalidDataException(Explain($"has thrown {failure.GetType().Name}"), failure);
        }

        // The storage would take null for an empty state.
        return converted ?? throw new InvalidDataException(Explain("has returned null"));

        string Explain(string problem) =>
            $"The {what} from {typeof(TFrom).Name} to {typeof(TTo).Name} {problem}. The stored state is unchanged. " +
            $"Correct the {what}.";
    }
}
