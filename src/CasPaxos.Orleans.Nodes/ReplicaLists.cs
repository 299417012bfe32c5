using CasPaxos.Orleans.Direct;
using Microsoft.Extensions.Options;

namespace CasPaxos.Orleans;

/// <summary>The lists <c>Nodes</c> and <c>Databases</c>, which silos and clients read alike.</summary>
internal static class ReplicaLists
{
    private const string Nodes = nameof(CasPaxosClusterOptions.Nodes);
    private const string Databases = nameof(CasPaxosClusterOptions.Databases);

    /// <summary>Returns true for the address of a node, and false for a connection string.</summary>
    public static bool IsAddress(string text) =>
        text.StartsWith("http://", StringComparison.OrdinalIgnoreCase)
        || text.StartsWith("https://", StringComparison.OrdinalIgnoreCase);

    /// <summary>An empty variable or JSON's null becomes null, on which code would fail before any check.</summary>
    public static void ReplaceNulls(params IEnumerable<IList<string>> lists)
    {
        foreach (var list in lists)
        {
            for (var index = 0; index < list.Count; index++)
            {
                list[index] ??= "";
            }
        }
    }

    /// <summary>Reports what leaves in doubt where the replicas are. It quotes no entry.</summary>
    public static void CheckLists(
        this ValidateOptionsResultBuilder errors, IList<string> nodes, IList<string> databases)
    {
        if (nodes.Count > 0 && databases.Count > 0 && !nodes.SequenceEqual(databases))
        {
            errors.AddError($"is set, and so is {Nodes}. Keep only the list that has the replicas.", Databases);
        }

        foreach (var (index, _) in nodes.Index().Where(static node => string.IsNullOrWhiteSpace(node.Item)))
        {
            errors.AddError("is empty. Set it to the address of a node, such as http://db0:7070.", $"{Nodes}:{index}");
        }

        foreach (var (index, text) in databases.Index())
        {
            if (string.IsNullOrWhiteSpace(text))
            {
                errors.AddError(
                    "is empty. Set it to a connection string, such as Host=db0;Database=shop.", $"{Databases}:{index}");
            }
            else if (IsAddress(text))
            {
                errors.AddError($"is the address of a node. List nodes in {Nodes} instead.", $"{Databases}:{index}");
            }
        }
    }

    /// <summary>Reports the connection strings in one of the lists that cannot be used.</summary>
    public static void CheckDatabases(
        this ValidateOptionsResultBuilder errors,
        string list,
        IEnumerable<(int Index, string Item)> entries,
        IServiceProvider services)
    {
        foreach (var (index, text) in entries.Where(static one => !string.IsNullOrWhiteSpace(one.Item)))
        {
            DatabaseReference database = new(index, $"{list}:{index}", DatabaseReferenceKind.ConnectionString, text);
            if (!IsAddress(text) && database.FindProblem(services) is { } problem)
            {
                errors.AddError(problem, database.Setting);
            }
        }
    }
}
