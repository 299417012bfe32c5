using System.Collections.Immutable;

namespace CasPaxos.Reconfiguration;

/// <summary>
/// The value of the configuration register. It decides which configuration a cluster has: a configuration is used only
/// after this register holds it (rule 18). Each method returns the next value, which is written by a compare-and-swap
/// from the value that it was made of. So several controllers can work on one change, and each may die at any moment.
/// </summary>
/// <param name="Configuration">The configuration that the cluster uses.</param>
/// <param name="Change">The change under way; null if there is none.</param>
internal sealed record ConfigurationRecord(Configuration Configuration, ChangeProgress? Change = null)
{
    internal const int HistoryMax = 64;

    /// <summary>The key of the register. Applications must not use it.</summary>
    public static RegisterKey Key { get; } = new("\0configuration");

    /// <summary>The latest events, the oldest first: up to 64, as far as the register has room for them.</summary>
    public ImmutableArray<ConfigurationEvent> History { get; init; } = [];

    /// <summary>Returns this value with the history of the value before it, and with one more event.</summary>
    public ConfigurationRecord After(ConfigurationRecord before, ConfigurationEvent happened)
    {
        ArgumentNullException.ThrowIfNull(before);
        return this with { History = [.. before.History.TakeLast(HistoryMax - 1), happened] };
    }

    /// <summary>True if an epoch has begun with the fence of a slot's rejoin.</summary>
    public bool HasFenced(int slot, long epoch) => History.Any(one => one.Epoch == epoch && one.Fenced.Contains(slot));

    /// <summary>Begins a change.</summary>
    /// <param name="change">Its id, and who has begun it.</param>
    /// <param name="added">See <see cref="Configuration.BeginChange"/>, as for the other parameters.</param>
    /// <param name="removed">The slot that leaves the cluster; null for none.</param>
    /// <param name="prepareQuorum">How many slots must promise afterwards; null for a majority.</param>
    /// <param name="acceptQuorum">How many slots must accept afterwards; null for a majority.</param>
    /// <exception cref="InvalidOperationException">Another change is under way.</exception>
    /// <exception cref="ArgumentException">The change is not possible.</exception>
    public ConfigurationRecord Begin(
        ChangeProgress change,
        Member? added = null,
        int? removed = null,
        int? prepareQuorum = null,
        int? acceptQuorum = null) =>
        new(Configuration.BeginChange(added, removed, prepareQuorum, acceptQuorum), change);

    /// <summary>Records that registers have been rewritten. The first of them is the configuration register.</summary>
    /// <param name="through">
    /// All registers up to this key are rewritten; null if only the configuration register is.
    /// </param>
    /// <param name="count">How many registers were rewritten since the last record.</param>
    /// <param name="floors">The greatest floors of the slots that have listed these registers.</param>
    /// <exception cref="InvalidOperationException">
    /// No change is under way, or the key is not above the last one.
    /// </exception>
    public ConfigurationRecord Advance(RegisterKey? through, int count, Floors floors) =>
        Current.Through is { } last && !(through > last)
            ? throw new InvalidOperationException($"The registers up to '{last}' have been rewritten already.")
            : this with
            {
                Change = Current with
                {
                    Through = through,
                    Rewritten = Current.Rewritten + count,
                    Floors = Current.Floors.Merge(floors),
                },
            };

    /// <summary>Ends the change. Call it when no register is left to rewrite.</summary>
    /// <param name="floors">The greatest floors of the slots that have listed the last registers.</param>
    /// <exception cref="InvalidOperationException">No change is under way, or nothing was rewritten yet.</exception>
    public ConfigurationRecord Finish(Floors floors) => Current.Rewritten == 0
        ? throw new InvalidOperationException("Even the configuration register itself has not been rewritten.")
        : new ConfigurationRecord(Configuration.Finish(Current.Floors.Merge(floors)));

    /// <summary>
    /// Takes the change back. This needs no rewriting: everything that was chosen meanwhile is also chosen in the slots
    /// before the change.
    /// </summary>
    /// <exception cref="InvalidOperationException">No change is under way.</exception>
    public ConfigurationRecord Abort() => new(Configuration.Abort());

    private ChangeProgress Current =>
        Change ?? throw new InvalidOperationException("No change of the configuration is under way.");
}
