using CasPaxos.Orleans;
using CasPaxos.Orleans.PointInTime;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Client;

/// <summary>The answers to an <see cref="UndoNotice"/>.</summary>
/// <param name="Confirmed">How many silos have deactivated the grains.</param>
/// <param name="Silent">The active silos that have not answered.</param>
internal sealed record DeactivatedSilos(int Confirmed, IReadOnlyList<string> Silent)
{
    public override string ToString() => Confirmed > 0 && Silent.Count == 0
        ? $"Silos that have deactivated the grains: {Confirmed}. The next calls find the restored data."
        : $"Warning: {(Silent.Count == 0 ? "no silo has" : $"the silos {string.Join(", ", Silent)} have not")} " +
            "confirmed the undo. A grain that is active there shows its former data until its next write fails.";
}

/// <summary>Makes the silos deactivate the grains of an undo, and waits for them.</summary>
internal sealed class Deactivation(RegisterClient registers)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    public async Task<DeactivatedSilos> RunAsync(GrainOwner owner, bool isWholeType, CancellationToken stop)
    {
        var (record, began) = (UndoNotices.In(registers), registers.Time.GetTimestamp());
        var notice = new UndoNotice(
            Guid.NewGuid(), owner.Service, owner.Type, isWholeType ? null : owner.Key, Done: []);
        await record.UpdateAsync(
            found => new([.. (found?.Notices ?? []).TakeLast(UndoNotices.CountMax - 1), notice]), stop);
        while (true)
        {
            await Task.Delay(Pause, stop);
            var done = (await record.ReadAsync(stop)).Value?.Notices
                .FirstOrDefault(one => one.Id == notice.Id)?.Done ?? [];
            var (active, waited) = (await ListActiveAsync(owner.Service, stop), registers.Time.GetElapsedTime(began));
            var silos = new DeactivatedSilos(done.Count, [.. active.Except(done)]);
            if (active.Count > 0 && silos.Silent.Count == 0)
            {
                // Otherwise each silo that starts later would deactivate these grains once more.
                await record.UpdateAsync(
                    found => found is null ? null : new([.. found.Notices.Where(one => one.Id != notice.Id)]), stop);
                return silos;
            }

            // If the membership is kept elsewhere, nothing says how many silos there are.
            if (waited > (active.Count > 0 ? Patience : 3 * UndoNotices.Interval))
            {
                return silos;
            }
        }
    }

    private async Task<List<string>> ListActiveAsync(string service, CancellationToken stop) => await registers
        .ListAllAsync(
            new ListQuery($"{ReservedKeys.Membership}{Uri.EscapeDataString(service)}/") { WithValues = true },
            stop)
        .Where(static one => MembershipKeys.IsTable(one.Key))
        .SelectMany(static one => MembershipRecord.Decode(one.Key, new Snapshot(one.ETag, one.Value)).Rows)
        .Where(static row => row.Status == SiloStatus.Active).Select(static row => row.Silo).ToListAsync(stop);
}
