namespace CasPaxos.Registers.Maintenance;

/// <summary>Asks all silos to deactivate grains whose stored data an undo has replaced.</summary>
/// <param name="Id">Random.</param>
/// <param name="Service">The service id of the grains.</param>
/// <param name="Type">Their type.</param>
/// <param name="Key">The key of the grain; null for all of the type.</param>
/// <param name="Done">The addresses of the silos that have done it.</param>
internal sealed record UndoNotice(Guid Id, string Service, string Type, string? Key, IReadOnlyList<string> Done);

/// <summary>
/// The notices that some silo may not have seen yet. Safety does not need them: ETags refuse old states.
/// </summary>
internal sealed record UndoNotices(IReadOnlyList<UndoNotice> Notices)
{
    public const int CountMax = 16;
    public const int SilosMax = 1000;

    /// <summary>How often a silo reads them.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    public static SystemRecord<UndoNotices> In(RegisterClient registers) => new(registers, "undo");
}
