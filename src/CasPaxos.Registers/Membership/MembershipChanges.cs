using CasPaxos.Changes;
using CasPaxos.Reconfiguration;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Proposers;
using CasPaxos.Registers.Roots;
using CasPaxos.Registers.Slots;

namespace CasPaxos.Registers.Membership;

/// <summary>
/// Changes the members and the quorums of a cluster while it is in use (rule 18). The configuration register decides
/// about every step. So any number of processes can work on one change, and each may stop at any moment.
/// </summary>
/// <param name="registers">The client that asks the acceptors. It follows the changes.</param>
/// <param name="options">How fast registers are rewritten.</param>
internal sealed class MembershipChanges(RegisterClient registers, MembershipOptions options)
{
    private const int DamagedTriesMax = 10;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(200);

    /// <summary>Begins and aborts changes.</summary>
    public MemberCommands Commands => new(this, registers, options);

    /// <summary>Returns the configuration that the cluster uses, and the change under way.</summary>
    /// <exception cref="RegisterException">The configuration register cannot be read.</exception>
    public async Task<ConfigurationRecord> ReadAsync(CancellationToken cancellationToken) =>
        (await FindAsync(cancellationToken)).Record;

    /// <summary>Begins a change, or takes the one under way back.</summary>
    /// <param name="next">
    /// Returns the next value of the configuration register. Called again if another process was faster.
    /// </param>
    /// <param name="cancellationToken">Stops waiting. The change may still begin.</param>
    /// <returns>The new value.</returns>
    /// <exception cref="RegisterException">The configuration register cannot be changed.</exception>
    /// <exception cref="InvalidOperationException">From <paramref name="next"/>.</exception>
    /// <exception cref="ArgumentException">From <paramref name="next"/>.</exception>
    public async Task<ConfigurationRecord> WriteAsync(
        Func<ConfigurationRecord, ConfigurationRecord> next, CancellationToken cancellationToken)
    {
        while (true)
        {
            var (record, read) = await FindAsync(cancellationToken);
            var (written, before) = (next(record), Acceptors());
            var change = new Change.CompareAndSwap(read, ConfigurationCodec.Encode(written));
            if ((await ExecuteAsync(change, cancellationToken)).Refusal is null)
            {
                await AnnounceAsync(written.Configuration, before, cancellationToken);
                return written;
            }
        }
    }

    /// <summary>Works on the change under way until it has ended. Returns at once if there is none.</summary>
    /// <param name="progress">Gets each value of the configuration register; may be null.</param>
    /// <param name="cancellationToken">
    /// Stops the work. The cluster stays in use, and the next call continues where this one has stopped.
    /// </param>
    /// <exception cref="RegisterException">Too few slots answered. Call this again later.</exception>
    /// <exception cref="AcceptorUnavailableException">Too few slots listed their registers.</exception>
    /// <exception cref="InvalidOperationException">A register cannot be read, so it cannot be rewritten.</exception>
    public async Task<ConfigurationRecord> FinishAsync(
        IProgress<ConfigurationRecord>? progress, CancellationToken cancellationToken)
    {
        var (announced, before, failed) = (0L, Acceptors(), default(ETag?));
        var seeder = new NodeSeeder(options, registers.Time);
        var copier = new StepCopier(registers, options, seeder);
        while (true)
        {
            var (record, read) = await FindAsync(cancellationToken);
            if (record.Configuration.Epoch > announced)
            {
                // Not at every step, because it waits for members that hang. Each request tells those that return.
                await AnnounceAsync(record.Configuration, before, cancellationToken);
                (announced, before) = (record.Configuration.Epoch, Acceptors());
            }

            progress?.Report(record);
            if (record.Change is null)
            {
                return record;
            }

            var step = new ChangeStep(record, read, Ballot.CounterLimit(registers.Time.GetUtcNow()));
            var chosenRate = record.Change.RegistersPerSecond;
            try
            {
                step = await copier.ListAndCopyAsync(step, chosenRate, cancellationToken);
                await RewriteAsync(step, chosenRate ?? MembershipOptions.RegistersPerSecondDefault, cancellationToken);
                await seeder.OnRewrittenAsync(cancellationToken);

                // If this is refused, another process was faster.
                await ExecuteAsync(step.ToChange(registers.Time.GetUtcNow()), cancellationToken);
            }
            catch (AcceptorUnavailableException)
            {
                // If another process has ended the step, the slots no longer answer to its epoch. And a slot that is
                // late once must not end a change of hours, so each step gets a second try.
                if ((await FindAsync(cancellationToken)).Read == read && failed == read)
                {
                    throw;
                }

                failed = read;
            }
        }
    }

    private async Task<(ConfigurationRecord Record, ETag Read)> FindAsync(CancellationToken cancellationToken)
    {
        var known = registers.Configuration;
        var current = (await ExecuteAsync(new Change.Read(), cancellationToken)).Current;
        if (!current.Exists && known.Epoch > 1)
        {
            throw new InvalidOperationException(
                $"The cluster is in epoch {known.Epoch}, but its configuration register does not exist. Somebody has " +
                "deleted it. Do not change the members, and report this as a defect.");
        }

        var record = current.Exists ? ConfigurationCodec.Decode(current.Payload.Span) : new ConfigurationRecord(known);
        if (RecordedEpoch.FindProblem(known, record.Configuration) is { } problem)
        {
            throw new InvalidOperationException(problem);
        }

        registers.Configurations.Use(record.Configuration);
        return (record, current.ETag);
    }

    private Task<(Snapshot Current, RefusalReason? Refusal)> ExecuteAsync(
        Change change, CancellationToken cancellationToken) =>
        registers.Slots.ExecuteOrThrowAsync(ConfigurationRecord.Key, change, cancellationToken);

    /// <summary>Returns the acceptors of the newest known configuration.</summary>
    public List<IAcceptor> Acceptors() =>
        [.. registers.Configurations.Stripes[0].Queues.Select(queue => queue.Acceptor)];

    /// <summary>Gives a configuration to its members, and to those that leave, as far as they answer.</summary>
    private async Task AnnounceAsync(
        Configuration configuration, List<IAcceptor> before, CancellationToken cancellationToken)
    {
        registers.Configurations.Use(configuration);
        await registers.Configurations.ExchangeAsync(cancellationToken);
        await Task.WhenAll(before.Except(Acceptors()).Select(async acceptor =>
        {
            try
            {
                await acceptor.ConfigureAsync(configuration, cancellationToken);
            }
            catch (Exception failure) when (failure is AcceptorUnavailableException or ObjectDisposedException)
            {
                // It is probably lost. If it returns, no quorum counts it.
            }
        }));
    }

    /// <summary>Rewrites the listed registers, not more than so many in a second.</summary>
    private async Task RewriteAsync(ChangeStep step, int rate, CancellationToken cancellationToken)
    {
        var (began, done) = (Surroundings.Clock.GetTimestamp(), 0);

        // Users wait behind a batch, so only high rates get large ones.
        foreach (var batch in step.Left.ToArray().Chunk(Math.Min(options.Parallel, Math.Max(64, rate / 32))))
        {
            await Task.WhenAll(batch.Select(key => RewriteAsync(key, step, cancellationToken)));
            foreach (var key in batch)
            {
                step.Rewritten(key);
            }

            RegisterTelemetry.Of(HostEnvironment.Of(registers)).Copied(batch.Length);
            done += batch.Length;
            var planned = TimeSpan.FromSeconds((double)done / rate);
            var left = planned - Surroundings.Clock.GetElapsedTime(began);
            if (left > TimeSpan.Zero)
            {
                await Task.Delay(left, Surroundings.Clock, cancellationToken);
            }
        }
    }

    private async Task RewriteAsync(RegisterKey key, ChangeStep step, CancellationToken cancellationToken)
    {
        var result = await TryRewriteAsync(key, step, acceptsLoss: false, cancellationToken);

        // An older value of the configuration register could give an epoch a second configuration (rule M1).
        var mayLose = key != ConfigurationRecord.Key;
        if (result == RewriteResult.Damaged && mayLose && options.AcceptLoss is { } report)
        {
            report(key);

            // Any register may be a root, which would go back and condemn its newer parts (rule 36).
            if (!SystemKeys.Contains(key))
            {
                await registers.Parts.RestAsync(PartStore.Loss, cancellationToken);
            }

            result = await TryRewriteAsync(key, step, acceptsLoss: true, cancellationToken);
        }

        switch (result)
        {
            case RewriteResult.Damaged when mayLose:
                throw StepListing.Damaged(key);
            case RewriteResult.Unreadable:
                throw new InvalidOperationException(
                    $"Register '{key}' has contradictory values, or a newer version has written it. So it cannot be " +
                    "copied. Write the register again with the newest version, and resume the change.");
            case not RewriteResult.Rewritten:
                throw new AcceptorUnavailableException(
                    $"Register '{key}' could not be rewritten, because too few replicas answered in time. The change " +
                    "waits, and can be resumed.",
                    mayHaveTakenEffect: false);
        }
    }

    /// <summary>A damaged register is tried again too, because a slot with an intact copy may only be slow.</summary>
    private async Task<RewriteResult> TryRewriteAsync(
        RegisterKey key, ChangeStep step, bool acceptsLoss, CancellationToken cancellationToken)
    {
        var timeout = new GrowingTimeout(registers.Options.Proposer.PhaseTimeout, registers.Time);
        for (var damaged = 0; ;)
        {
            var result = await registers.Slots.RewriteAsync(
                key, step.Configuration, acceptsLoss, timeout, cancellationToken, step.MustHoldFor(key));
            damaged = result == RewriteResult.Damaged ? damaged + 1 : 0;
            if (result is RewriteResult.Rewritten or RewriteResult.Unreadable
                || timeout.Tries >= options.TriesMax
                || damaged == DamagedTriesMax)
            {
                return result;
            }

            await Task.Delay(RetryAfter, Surroundings.Clock, cancellationToken);
        }
    }
}
