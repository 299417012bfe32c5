using System.Text.Json.Serialization;

namespace CasPaxos.Registers.Maintenance;

/// <summary>Asks all silos to deactivate grains whose stored data an operator replaces or deletes.</summary>
/// <param name="Id">Random.</param>
/// <param name="Service">The service id of the grains.</param>
/// <param name="Type">Their type.</param>
/// <param name="Key">The key of the grain; null for all of the type.</param>
/// <param name="Done">The addresses of the silos that have done it.</param>
internal sealed record UndoNotice(Guid Id, string Service, string Type, string? Key, IReadOnlyList<string> Done)
{
    /// <summary>
    /// Narrows a whole type to the grains whose ids have these hashes, which keep the notice small. Release 0.8 ignores
    /// and drops them, so that more grains are deactivated, and never fewer.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public HashSet<uint>? Only { get; init; }
}

/// <summary>The answers to an <see cref="UndoNotice"/>.</summary>
/// <param name="Confirmed">How many silos have deactivated the grains.</param>
/// <param name="Silent">The running silos that have not answered.</param>
internal sealed record DeactivatedSilos(int Confirmed, IReadOnlyList<string> Silent)
{
    public bool IsComplete() => Confirmed > 0 && Silent.Count == 0;

    /// <summary>Begins a sentence that "confirmed" continues.</summary>
    public string NameSilent() => Silent.Count == 0 ? "no silo has" : $"the silos {string.Join(", ", Silent)} have not";
}

/// <summary>
/// The notices that some silo may not have seen yet. Safety does not need them: ETags refuse old states.
/// </summary>
internal sealed record UndoNotices(IReadOnlyList<UndoNotice> Notices)
{
    public const int CountMax = 16;
    public const int SilosMax = 1000;

    /// <summary>How often a silo reads them.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    public static SystemRecord<UndoNotices> In(RegisterClient registers) => new(registers, "undo");

    /// <summary>Stores a notice, and waits for the answers.</summary>
    /// <param name="registers">The cluster.</param>
    /// <param name="notice">The notice.</param>
    /// <param name="listActive">Returns the addresses of the silos that must answer; none if they are unknown.</param>
    /// <param name="stop">Stops waiting.</param>
    public static async Task<DeactivatedSilos> AskAsync(
        RegisterClient registers, UndoNotice notice, Func<Task<List<string>>> listActive, CancellationToken stop)
    {
        var (record, began) = (In(registers), registers.Time.GetTimestamp());
        await record.UpdateAsync(found => new([.. (found?.Notices ?? []).TakeLast(CountMax - 1), notice]), stop);
        while (true)
        {
            await Task.Delay(Pause, registers.Time, stop);
            var done = (await record.ReadAsync(stop)).Value?.Notices
                .FirstOrDefault(one => one.Id == notice.Id)?.Done ?? [];
            var (active, waited) = (await listActive(), registers.Time.GetElapsedTime(began));
            var silos = new DeactivatedSilos(done.Count, [.. active.Except(done)]);
            if (active.Count > 0 && silos.Silent.Count == 0)
            {
                // Otherwise each silo that starts later would deactivate these grains once more.
                await record.UpdateAsync(
                    found => found is null ? null : new([.. found.Notices.Where(one => one.Id != notice.Id)]), stop);
                return silos;
            }

            // If the membership is kept elsewhere, nothing says how many silos there are.
            if (waited > (active.Count > 0 ? Patience : 3 * Interval))
            {
                return silos;
            }
        }
    }
}
