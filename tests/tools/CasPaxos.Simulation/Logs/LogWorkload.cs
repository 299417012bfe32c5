using CasPaxos.Logs;

namespace CasPaxos.Simulation.Logs;

/// <summary>What the users of one process do with a log. The judge gets every answer.</summary>
internal sealed class LogWorkload(Log log, LogJudge judge, SimulationRandom random, Func<double, Task> pause)
{
    private bool _hasGivenUp;

    /// <summary>The share of the batches that is too large for the root.</summary>
    public double LargeBatches { get; init; }

    /// <summary>The size of the other entries.</summary>
    public int SmallEntryBytes { get; init; }

    /// <summary>Appends without a takeover, sometimes at an expected index.</summary>
    public async Task AppendAsync()
    {
        long? index = random.Chance(0.4) ? (await log.GetStateAsync())?.Next ?? 0 : null;
        await AppendAsync(static () => Guid.Empty, index, batch => log.AppendAsync(batch, index));
    }

    /// <summary>Takes over, and writes until it loses the log or gives it up.</summary>
    public async Task WriteAsync()
    {
        var writer = await log.TakeOverAsync(create: random.Chance(0.5));
        try
        {
            for (var left = random.Between(1, 30); left > 0; left--, await pause(0.05))
            {
                await (random.Chance(0.05)
                    ? ReplaceAsync(writer)
                    : AppendAsync(() => writer.State!.Root.Writer, index: null, batch => writer.AppendAsync(batch)));
            }
        }
        catch (LogConflictException) when (writer.State?.Root is { } own)
        {
            judge.Require(
                judge.Now.Root?.Id != own.Id || judge.Now.Root.Writer != own.Writer,
                "a writer has lost its log, although nobody took it");
        }

        await (random.Chance(0.5) ? writer.ReleaseAsync() : Task.CompletedTask);
    }

    public async Task ReadAsync()
    {
        if (await log.GetStateAsync() is { } state)
        {
            await pause(0.5);
            await ReadAsync(state, random.Chance(0.5) ? state.First : random.NextInt64(state.First, state.Next + 1));
        }
    }

    /// <summary>Reads the snapshot of a state, and its entries from an index.</summary>
    public async Task ReadAsync(LogState state, long from)
    {
        try
        {
            var snapshot = await log.ReadSnapshotAsync(state);
            judge.Require(
                snapshot?.Data.Span.SequenceEqual(LogJudge.SnapshotOf(state.Id, snapshot.Index)) != false,
                "a reader got a wrong snapshot");
            for (var isAtEnd = false; !isAtEnd;)
            {
                var page = await log.ReadPageAsync(state, from, random.Pick([3, 1000]));
                page.Entries.ToList().ForEach(entry => judge.TakeEntry(state.Id, from++, entry));
                isAtEnd = page.Entries.Count == 0;
            }

            judge.Require(from == state.Next, "a reader was told that the log ends too early");
        }
        catch (LogException failure) when (failure is LogTrimmedException or LogConflictException)
        {
            var now = judge.Now.Root;
            judge.Require(
                now?.Id != state.Id || now.First > from
                    || now.Snapshot?.Content.Manifest != state.Root.Snapshot?.Content.Manifest,
                "a reader was told that retained entries are gone");
        }
    }

    /// <summary>Trims, saves a snapshot, or changes the metadata.</summary>
    public async Task TidyAsync()
    {
        if (await log.GetStateAsync() is not { } state)
        {
            return;
        }

        await pause(0.3);
        var index = random.Chance(0.3) ? state.Next : random.NextInt64(state.First, state.Next + 1);
        try
        {
            await (random.Next(4) switch
            {
                0 => log.SetMetadataAsync(new Dictionary<string, string>(), state.MetadataETag),
                1 => log.SaveSnapshotAsync(state, index, LogJudge.SnapshotOf(state.Id, index), random.Chance(0.7)),
                _ => (Task)log.TrimAsync(state, Math.Min(index, state.SnapshotIndex ?? index)),
            });
        }
        catch (ArgumentOutOfRangeException)
        {
            // A snapshot that was saved meanwhile needs the entries.
        }
    }

    private async Task ReplaceAsync(LogWriter writer)
    {
        // After an unknown outcome, the writer's own state may be behind.
        if (writer.State is { } known && !_hasGivenUp)
        {
            var state = await writer.ReplaceAsync(LogJudge.SnapshotOf(known.Id, known.Next));
            judge.Require(state.First == state.Next, "entries are replayed onto a snapshot that contains them");
        }
    }

    private async Task AppendAsync(Func<Guid> writer, long? index, Func<LogBatch, Task<AppendResult>> append)
    {
        var size = random.Chance(LargeBatches) ? 200 : SmallEntryBytes;
        var entries = Enumerable.Range(0, random.Between(1, 3)).Select(_ => new byte[size]).ToArray();
        Array.ForEach(entries, random.NextBytes);
        var batch = new LogBatch(random.NextGuid(), [.. entries.Select(static entry => (ReadOnlyMemory<byte>)entry)]);
        judge.TakeIntent(batch, new Intent(entries, writer, index));
        while (true)
        {
            try
            {
                judge.TakeAnswer(batch, await append(batch));
                return;
            }
            catch (LogOutcomeUnknownException unknown)
            {
                if (unknown.IsPermanent || random.Chance(0.2))
                {
                    _hasGivenUp = true;
                    return;
                }

                await pause(3);
            }
            catch (LogException failure) when (failure is LogUnavailableException or LogConflictException)
            {
                judge.TakeFailure(batch);
                throw;
            }
        }
    }
}
