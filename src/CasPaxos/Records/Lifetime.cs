namespace CasPaxos.Records;

/// <summary>Says when a register expires. <see cref="LifetimeRules"/> decides by it.</summary>
/// <param name="Clock">The id of the clock that the stamp is from; 0 for none.</param>
/// <param name="Stamp">That clock when the lifetime began, in seconds.</param>
/// <param name="Seconds">The time to live.</param>
internal sealed record Lifetime(ushort Clock, uint Stamp, int Seconds);

/// <summary>A reading of the expiry clock of the registers (rule E4).</summary>
/// <param name="Id">Random, and not 0. A clock that is lost begins again with another id.</param>
/// <param name="Now">In milliseconds.</param>
internal sealed record ClockReading(ushort Id, long Now);
