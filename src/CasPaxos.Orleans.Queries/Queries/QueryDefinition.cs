namespace CasPaxos.Orleans.Queries;

/// <summary>A view or a projection, as the application has added it.</summary>
internal sealed record QueryDefinition(string Kind, string Name, int Version, GrainMap Map)
{
    public const string View = "view";
    public const string Projection = "projection";

    /// <summary>The name of its background job.</summary>
    public string Title => $"{Kind} {Name}";

    public OrleansConfigurationException Refuse(string why) => new($"The {Kind} '{Name}' cannot start. {why}");
}
