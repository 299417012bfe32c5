using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Admin;

/// <summary>What a restore does when the grains have their registers, and before events and jobs reach them.</summary>
internal static class RestoredGrains
{
    /// <summary>Returns the options with that step. It changes nothing.</summary>
    public static ImportOptions Prepare(RegisterClient registers, Stream file, ImportOptions options) =>
        !options.IsRestore || options.DryRun ? options : options with
        {
            AfterGrains = async (summary, stop) =>
            {
                await ErasedGrains.InheritAsync(registers, [summary.File, .. options.Later], stop);
                await ErasureMarkers.WriteAsync(registers, file, options, stop);
                summary.Silos = await DeactivateAsync(
                    registers, known => ListTypesAsync(file, options, known, stop), stop);
            },
        };

    /// <summary>A grain that was called before its state arrived would go on without that.</summary>
    /// <param name="registers">The cluster.</param>
    /// <param name="listTypes">Gets the types that silos know, and returns those that have got states.</param>
    /// <param name="stop">Stops waiting.</param>
    /// <returns>The worst answer; null if no silo of these grains has ever run here.</returns>
    public static async Task<DeactivatedSilos?> DeactivateAsync(
        RegisterClient registers, Func<HashSet<string>, Task<HashSet<SelectedGrain>>> listTypes, CancellationToken stop)
    {
        var declared = (await DeclaredKeys.In(registers).ReadAsync(stop)).Value?.Keys ?? [];
        var services = await ListStartedAsync(registers, declared, stop);
        if (services.Count == 0)
        {
            return null;
        }

        var types = await listTypes([.. declared.Select(static key => key.Type)]);
        types.RemoveWhere(type => !services.Contains(type.Service));
        return types.Count == 0 ? null : await new Deactivation(registers).RunAsync(types, stop);
    }

    private static async Task<HashSet<SelectedGrain>> ListTypesAsync(
        Stream file, ImportOptions options, HashSet<string> known, CancellationToken stop)
    {
        var types = new HashSet<SelectedGrain>();
        await FileGrains.VisitAsync(file, options, (_, owner) => types.UnionWith(ListTypes(owner, known)), stop);
        return types;
    }

    /// <summary>Unless a silo knows the longer type, a slash is part of a key. Each key would cost a notice.</summary>
    private static IEnumerable<SelectedGrain> ListTypes(GrainOwner owner, HashSet<string> known) =>
        from type in owner.ListPossibleTypes()
        where type == owner.Id.Type
            || (known.Contains(DeclaredKeys.NameOf(type)) && !$"{type}".Contains("]]/", StringComparison.Ordinal))
        select new SelectedGrain(owner.Service, type, Key: null);

    /// <summary>A silo declares its classes as it starts, also if its membership is kept elsewhere.</summary>
    private static async Task<HashSet<string>> ListStartedAsync(
        RegisterClient registers, IEnumerable<DeclaredKey> declared, CancellationToken stop)
    {
        var membership = await registers.ListAllAsync(new ListQuery(ReservedKeys.Membership), stop).ToListAsync(stop);
        return
        [
            .. declared.Select(static key => key.Service),
            .. from one in membership
               where MembershipKeys.IsTable(one.Key)
               select Uri.UnescapeDataString(one.Key.Text.Split('/')[1]),
        ];
    }
}
