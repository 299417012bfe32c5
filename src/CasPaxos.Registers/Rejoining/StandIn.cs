using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Rejoining;

namespace CasPaxos.Registers.Rejoining;

/// <summary>
/// Votes for the database of a <see cref="SecondPromotion"/>, in the silo that writes its fence (rule R7). It reports
/// the records of that database, and stores nothing: every quorum has all intact replicas, which do.
/// </summary>
internal sealed class StandIn(SecondPromotion promotion, IRejoinTables tables) : IAcceptor
{
    private const string NoVote = "A replica that is rejoining has no vote.";

    /// <summary>Returns a client whose quorum is the stand-in and the intact replicas.</summary>
    /// <remarks>The first database must have its next claim, or it could form a quorum without these.</remarks>
    public RegisterClient Join(RegisterClient registers, Func<Configuration, IReadOnlyList<OpenedSlot?>> open) => new(
        promotion.Current,
        stripes: 1,
        (known, _) => [.. open(known).Select((member, slot) => member is null ? null
            : slot == promotion.SecondSlot && known.Epoch == promotion.Current.Epoch ? this
            : slot == promotion.FirstSlot ? new MissingAcceptor(NoVote)
            : member.Acceptor)],
        stripeOf: static _ => 0,
        options: registers.Options,
        time: registers.Time);

    public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
        IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
    {
        var current = promotion.Current;
        var store = new StoreState(current.Incarnations[promotion.SecondSlot], current, current.Floors);
        List<AcceptorReply> replies = [];
        foreach (var call in batch)
        {
            var row = await tables.ReadAsync(promotion.Second.Start, call.Key, cancellationToken);
            replies.Add(Acceptor.Decide(store.Of(row: null).For(call.Key, row), call.Request).Reply);
        }

        return replies;
    }

    public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
        throw new AcceptorUnavailableException(NoVote, mayHaveTakenEffect: false);

    public Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken) =>
        Task.FromResult<Configuration?>(promotion.Current);
}
