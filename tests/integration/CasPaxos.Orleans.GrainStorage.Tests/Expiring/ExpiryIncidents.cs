using CasPaxos.Orleans.Expiry;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;
using CasPaxos.Roots;

namespace CasPaxos.Orleans.GrainStorage.Tests.Expiring;

/// <summary>What happens to the silos of a seed, one incident after the other.</summary>
internal sealed class ExpiryIncidents(ExpiryRun run)
{
    private static readonly TimeSpan Year = TimeSpan.FromDays(365);

    public Task CauseAsync()
    {
        var place = run.Random.Next(run.Silos.Count);
        var silo = run.Silos[place];
        return run.Random.Next(17) switch
        {
            0 => RestAsync(() => run.Restart(place), end: null),
            1 => SuspendAsync(place),
            2 => CutAsync([silo]),
            3 => LoseClockAsync(silo),
            4 => CutAsync(run.Silos),
            5 => JumpOneAsync(),
            6 => JumpAllAsync(),
            7 => RestAsync(() => run.Restart(place, SiloKind.Stranger), () => run.Restart(place)),
            8 => RestAsync(() => run.RestartAll(SiloKind.Moving), () => run.RestartAll()),
            9 => PauseOftenAsync(),
            10 => UndoAsync(),
            11 => ChangeAgeAsync(),
            12 => SilenceTeamAsync(silo),
            13 => CutFromTeamAsync(silo),
            14 => silo.RepeatWriteAsync(),
            15 => DeleteClockAsync(silo),
            _ => RestoreWithStampsAsync(),
        };
    }

    public async Task SetPauseAsync(ExpiryPause pause)
    {
        // Directly in the store, so that no late request of the operator changes it again.
        run.Judge.RestsSince = null;
        await run.WaitAsync(1, () => run.Record is not null);
        if (run.Record is { } record)
        {
            var value = Documents.Write(new ExpiryRecords([record with { Pause = pause }]));
            run.Store.Inner.Execute(ExpiryProcess.ClockKey, new Changes.Change.Put(value));
            run.Judge.RestsSince = pause == ExpiryPause.None ? null : run.Events.Now;
        }
    }

    private double NextLength() => 0.1 + (1.5 * run.Random.NextDouble());

    private async Task RestAsync(Action begin, Action? end)
    {
        begin();
        if (end is not null)
        {
            run.Judge.RestsSince = run.Events.Now;
            await run.WaitAsync(NextLength());
            run.Judge.RestsSince = null;
            end();
        }
    }

    /// <summary>The first silo's time of day may jump, so its timer must not stand still too.</summary>
    private async Task SuspendAsync(int place)
    {
        var (silo, length) = (run.Silos[place], NextLength());
        silo.Process.Threads.Pause((run.Age * length).Ticks, stopsClock: place > 0 && run.Random.Chance(0.5));
        silo.HealthySince = long.MaxValue;
        await run.WaitAsync(length);
        silo.HealthySince = run.Events.Now;
    }

    private async Task CutAsync(List<SimulatedSilo> silos)
    {
        silos.ForEach(static silo => (silo.Process.IsCutOff, silo.HealthySince) = (true, long.MaxValue));
        await run.WaitAsync(0.2); // The clock may have counted this far ahead.
        var isOutage = silos.Count == run.Silos.Count;
        (isOutage ? run.Judge.BeginOutage : default(Action))?.Invoke();
        await run.WaitAsync(NextLength());
        (isOutage ? run.Judge.EndOutage : default(Action))?.Invoke();
        silos.ForEach(silo => (silo.Process.IsCutOff, silo.HealthySince) = (false, run.Events.Now));
    }

    /// <summary>A team without the clock has no quorum, for longer than a state lives. No state may age.</summary>
    private async Task SilenceTeamAsync(SimulatedSilo holder)
    {
        await holder.HoldAsync("far");
        run.Silos.ForEach(static silo => silo.Process.LacksTeam = true);
        await run.WaitAsync(0.2); // The clock may have counted this far ahead.
        run.Judge.BeginOutage();
        await run.WaitAsync(1.5);
        run.Judge.EndOutage();
        run.Silos.ForEach(static silo => silo.Process.LacksTeam = false);
        await run.WaitAsync(1); // The last lost renewal still waits for its deadline.
        holder.Release();
    }

    /// <summary>The other silos advance the clock. This one must go on renewing the states that it reaches.</summary>
    private async Task CutFromTeamAsync(SimulatedSilo silo)
    {
        await silo.HoldAsync("near");
        silo.Process.LacksTeam = true;
        silo.HoldCrowd();
        await run.WaitAsync(2);
        silo.Process.LacksTeam = false;
        silo.Release();
    }

    private async Task LoseClockAsync(SimulatedSilo silo)
    {
        silo.Process.LacksClock = true;
        await run.WaitAsync(NextLength());
        silo.Process.LacksClock = false;
    }

    /// <summary>The clock begins again while silos run. It needs longer than an age to reach their holds.</summary>
    private async Task DeleteClockAsync(SimulatedSilo holder)
    {
        await holder.HoldAsync("near");
        await run.WaitAsync(2);
        run.Store.Inner.Registers.Remove(ExpiryProcess.ClockKey);
        await run.WaitAsync(2);
        holder.Release();
    }

    private async Task JumpOneAsync()
    {
        var process = run.Silos[0].Process;
        process.Offset += run.Random.Chance(0.5) ? Year : -Year;
        await run.WaitAsync(NextLength());
        process.Offset = run.Random.Chance(0.5) ? TimeSpan.Zero : process.Offset;
        await run.WaitAsync(0.3);
        if (run.Silos.Count > 1 && run.Record?.Pause == ExpiryPause.ClocksJumped)
        {
            run.Judge.Fail("one clock has stopped the expiry");
        }

        await SetPauseAsync(ExpiryPause.None);
    }

    private async Task JumpAllAsync()
    {
        await run.WaitAsync(0.5); // A silo notices a jump only after its first look.
        run.Silos.ForEach(static silo => silo.Process.Offset += Year);
        await run.WaitAsync(1, () => run.Record?.Pause == ExpiryPause.ClocksJumped);
        if (run.Record?.Pause != ExpiryPause.ClocksJumped)
        {
            run.Judge.Fail("expiry goes on after all clocks have jumped");
        }

        run.Judge.RestsSince = run.Events.Now;
        await run.WaitAsync(0.4 + NextLength());
        await SetPauseAsync(ExpiryPause.None);
    }

    private async Task PauseOftenAsync()
    {
        for (var count = 0; count < 10; count++)
        {
            await SetPauseAsync(ExpiryPause.Operator);
            await run.WaitAsync(0.05);
            await SetPauseAsync(ExpiryPause.None);
            await run.WaitAsync(0.2 * run.Random.NextDouble());
        }
    }

    private async Task UndoAsync()
    {
        var backup = run.Store.Inner.Registers
            .Where(static one => one.Key.Text.Contains("/basket/", StringComparison.Ordinal)
                && ExpiryMark.HasHead(one.Value.Payload.Span) && RootImport.IsMarked(one.Value.Payload))
            .ToList();
        await run.WaitAsync(NextLength());
        var import = new RegisterImport(
            run.Operator, new("ada", []) { Overwrite = true }, isOwn: true, logs: null, run.Random.NextGuid);
        foreach (var (key, saved) in backup)
        {
            var began = run.Judge.Now;
            try
            {
                var (result, _, _) = await import.WriteAsync(new(key, RootImport.ContentOf(saved.Payload)), default);
                run.Judge.Use(result == ImportResult.Conflict ? null : $"{run.Operator.LastSeen}", began);
            }
            catch (RegisterException)
            {
                // The operator gives up on this state.
            }
        }
    }

    private async Task ChangeAgeAsync()
    {
        await run.Silos[^1].UseWithLongAgeAsync();
        run.Age = run.Age == ExpiryRun.ShortAge ? 4 * run.Age : ExpiryRun.ShortAge;
        for (var place = 0; place < run.Silos.Count; place++)
        {
            run.Restart(place);
            await run.WaitAsync(0.1 * run.Random.NextDouble());
        }
    }

    /// <summary>A new cluster has no clock. A tool that knows no marks has left the stamps of the old one.</summary>
    private Task RestoreWithStampsAsync()
    {
        run.Store.Inner.Restore([], keepsIds: true);
        run.Store.Inner.Registers.Remove(ExpiryProcess.ClockKey);
        run.RestartAll();
        return Task.CompletedTask;
    }
}
