using CasPaxos.Acceptors;
using CasPaxos.AdoNet;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using Orleans.Storage;

namespace CasPaxos.Orleans.Slots;

/// <summary>
/// Lets a slot serve only while its storage is the one that was initialised for it (rule 5), and only if the product
/// behind the storage has passed its checks.
/// </summary>
/// <remarks>
/// A store that was restored from its own backup has the correct identity. <see cref="GrainStorageOpening"/> detects
/// that in ADO.NET storages, and nothing does in others. If reads may be stale, a wiped store is detected only when a
/// read shows it.
/// </remarks>
/// <param name="storage">The records of the slot.</param>
/// <param name="clusterId">The cluster that the slot must belong to.</param>
/// <param name="slot">The number of the slot in the cluster.</param>
/// <param name="checks">Checks of the product behind the storage.</param>
/// <param name="servers">The known servers of the other slots.</param>
internal sealed class GrainStorageSlotVerifier(
    GrainStorageSlotRecords storage,
    Guid clusterId,
    int slot,
    IReadOnlyList<ISlotStoreCheck> checks,
    SlotServers servers)
{
    private volatile AdmittedSlot? _admitted;
    private volatile bool _readsAreCurrent;

    /// <summary>
    /// True if a read of the storage sees every write that was confirmed before it. The options of the slot decide
    /// this, or else the check of the product. Known after the first batch was admitted.
    /// </summary>
    public bool ReadsAreCurrent => _readsAreCurrent;

    /// <summary>Checks the storage before a batch is answered.</summary>
    /// <returns>What the storage keeps for the whole slot.</returns>
    /// <exception cref="AcceptorUnavailableException">The slot must not serve; the message says why.</exception>
    public async Task<AdmittedSlot> AdmitAsync(CancellationToken deadline)
    {
        if (_admitted is { } admitted)
        {
            return admitted;
        }

        var facts = await CheckAsync(storage, checks, deadline);
        Refuse(facts.Problem ?? servers.FindTwin(slot, facts.Server));
        _readsAreCurrent = storage.LinearizableReads ?? facts.LinearizableReads;
        var record = await storage.ReadSlotAsync(deadline);
        Refuse(FindProblem(record));
        while (record.IsConverted)
        {
            // Silos of format 1 check this record before each answer. So this write shuts them out.
            await TryWriteAsync(record, deadline);
            record = await storage.ReadSlotAsync(deadline);
            Refuse(FindProblem(record));
        }

        return _admitted = new AdmittedSlot(record.State, record.State.ToState());
    }

    /// <summary>
    /// Checks, before a batch is answered, that the storage is still the one that the batch began with, in the same
    /// epoch. So no answer of an old epoch leaves the slot after it has adopted a newer one.
    /// </summary>
    /// <exception cref="AcceptorUnavailableException">It has changed, or it does not answer.</exception>
    public async Task ConfirmAsync(AdmittedSlot began, CancellationToken deadline)
    {
        try
        {
            var record = await storage.ReadSlotAsync(deadline);
            if (record.State != began.Record)
            {
                _admitted = null;
                var problem = FindProblem(record) ?? "its configuration has just changed. Try again.";
                throw new AcceptorUnavailableException(
                    $"{storage.Place} refuses to serve: {problem}", mayHaveTakenEffect: true);
            }
        }
        catch (AcceptorUnavailableException failure) when (!failure.MayHaveTakenEffect)
        {
            // This read changed nothing, but the batch may have.
            throw new AcceptorUnavailableException(failure.Message, mayHaveTakenEffect: true, failure);
        }
    }

    /// <summary>Adopts a configuration if it is newer; see <see cref="IAcceptor.ConfigureAsync"/>.</summary>
    public async Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken deadline)
    {
        while (true)
        {
            await AdmitAsync(deadline);
            var record = await storage.ReadSlotAsync(deadline);
            Refuse(FindProblem(record));
            var before = record.State.ToState();
            var after = before.Adopt(configuration, storage.Place);
            if (ReferenceEquals(before, after))
            {
                _admitted = new AdmittedSlot(record.State, before); // Another silo may have changed the record.
                return before.Configuration;
            }

            var identity = SlotRecord.Identify(record)!;
            record.State = SlotRecord.From(identity with { Configuration = after.Configuration }, after.Floors);
            try
            {
                await storage.WriteSlotAsync(record, deadline);
                _admitted = new AdmittedSlot(record.State, after);
                return before.Configuration;
            }
            catch (InconsistentStateException)
            {
                // Another silo has just written the record. Read it again.
            }
        }
    }

    /// <summary>
    /// Checks the storage for tools and health checks. This includes a test write, because a storage with
    /// a full disk still answers reads.
    /// </summary>
    /// <exception cref="AcceptorUnavailableException">The slot must not serve; the message says why.</exception>
    public async Task<AdmittedSlot> ExamineAsync(CancellationToken deadline)
    {
        var slot = await AdmitAsync(deadline);
        await ConfirmAsync(slot, deadline);
        await TryWriteAsync(await storage.ReadSlotAsync(deadline), deadline);
        return slot;
    }

    /// <summary>Writes the record of the slot back, as it was read.</summary>
    private async Task TryWriteAsync(SlotState<SlotRecord> record, CancellationToken deadline)
    {
        try
        {
            await storage.WriteSlotAsync(record, deadline);
        }
        catch (InconsistentStateException)
        {
            // Another silo has just written the record, so the storage accepts writes.
        }
    }

    /// <summary>Runs the checks of the product behind a storage.</summary>
    /// <returns>The problem that they found, or null; and the server of the storage, if it is known.</returns>
    /// <exception cref="AcceptorUnavailableException">The storage cannot be reached.</exception>
    public static async Task<SlotStoreFacts> CheckAsync(
        GrainStorageSlotRecords storage, IReadOnlyList<ISlotStoreCheck> checks, CancellationToken deadline)
    {
        SlotStoreFacts? facts = null;
        foreach (var check in checks)
        {
            try
            {
                facts ??= await check.CheckAsync(storage.Name, deadline).WaitAsync(deadline);
            }
            catch (Exception failure)
            {
                throw new AcceptorUnavailableException(
                    $"{storage.Place} cannot be checked: {AdoNetFailures.Causes(failure)}",
                    mayHaveTakenEffect: false,
                    failure);
            }
        }

        // The built-in ADO.NET tables for PostgreSQL let two first writes both succeed (T-O2), so they need a check.
        return facts ?? new SlotStoreFacts(
            storage.Kind.FullName == OrleansInternals.AdoNetStorage
                ? "nothing has checked its tables. Add the package CasPaxos.Orleans.AdoNet and call " +
                    "AddCasPaxosAdoNet() on the silo."
                : null,
            Server: null);
    }

    private void Refuse(string? problem)
    {
        if (problem is not null)
        {
            throw storage.Refusal(problem);
        }
    }

    private string? FindProblem(SlotState<SlotRecord> record) =>
        StoredIdentity.FindProblem(SlotRecord.Identify(record), clusterId, storage.Incarnation);
}

/// <summary>A slot that may serve, as it was when it was last checked.</summary>
/// <param name="Record">What the storage contained.</param>
/// <param name="State">The same, for the acceptor rule.</param>
internal sealed record AdmittedSlot(SlotRecord Record, StoreState State);
