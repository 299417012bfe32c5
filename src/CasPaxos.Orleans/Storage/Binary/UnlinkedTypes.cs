namespace CasPaxos.Orleans.Storage;

/// <summary>Finds the stored type of an item where a shape only says <see cref="ShapeKind.OneOf"/>. Pure.</summary>
internal static class UnlinkedTypes
{
    /// <summary>Of the types that can have written a field, chooses the closest to the present one.</summary>
    public static ShapeType Choose(ShapeType stored, WireField field, ShapeType present)
    {
        var candidates = stored.ListCandidates(field);
        var names = present.Groups.SelectMany(static group => group).ToList();
        return present.Kind switch
        {
            ShapeKind.Value when field.Kind != WireKind.Fields && present.Name != "Byte[]" =>
                candidates.MaxBy(one => ValueChange.Keeps(field, one, present)),
            ShapeKind.Members => candidates.Where(one => Likeness(one) > 0).MaxBy(Likeness),
            ShapeKind.Collection when candidates is [{ Kind: ShapeKind.Collection } only] => only,
            _ => null,
        } ?? ShapeType.Unknown;

        int Likeness(ShapeType type) => type.Groups.SelectMany(static group => group).Sum(
            was => names.Where(now => now.Name == was.Name)
                .Sum(now => 4 + (now.Id == was.Id ? 2 : 0) + (IsSame(was.Type, now.Type, depth: 3) ? 1 : 0)));
    }

    private static bool IsSame(ShapeType stored, ShapeType present, int depth) => present.Kind switch
    {
        _ when depth == 0 || stored.Kind is ShapeKind.Unknown or ShapeKind.OneOf => true,
        ShapeKind.Nullable => IsSame(stored, present.Arguments[0], depth),
        _ when stored.Kind != present.Kind => false,
        ShapeKind.Collection =>
            stored.Arguments.Zip(present.Arguments).All(pair => IsSame(pair.First, pair.Second, depth - 1)),
        ShapeKind.Members => present.Groups.Index().All(group => group.Item.TrueForAll(now =>
            stored.Find(group.Index, now.Id) is { } was && was.Name == now.Name
            && IsSame(was.Type, now.Type, depth - 1))),
        _ => stored.Name == present.Name,
    };
}
