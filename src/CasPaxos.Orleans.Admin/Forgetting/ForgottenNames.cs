using System.Security.Cryptography;
using System.Text;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Forgetting;

/// <summary>A grain that the command has begun to forget.</summary>
/// <param name="Service">The service id.</param>
/// <param name="Digest">Stands for its type and key, which would otherwise be kept in the clear.</param>
internal sealed record ForgottenName(string Service, string Digest)
{
    public static ForgottenName Of(SelectedGrain grain) =>
        new(grain.Service, Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{grain}")), 0, 8));
}

/// <summary>
/// The grains that the command has forgotten last. A repeated run finds no data, and only this tells it from a run with
/// a misspelt name once the tombstones are erased.
/// </summary>
internal sealed record ForgottenNames(IReadOnlyList<ForgottenName> Names)
{
    private const int CountMax = 1000;

    public static SystemRecord<ForgottenNames> In(RegisterClient registers) => new(registers, "forgotten");

    public static Task AddAsync(RegisterClient registers, SelectedGrain grain, CancellationToken stop)
    {
        var name = ForgottenName.Of(grain);
        return In(registers).UpdateAsync(
            found => new([.. (found?.Names ?? []).Where(one => one != name).TakeLast(CountMax - 1), name]), stop);
    }
}
