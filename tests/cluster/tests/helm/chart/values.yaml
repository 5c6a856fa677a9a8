colour: blue
# The name of the hook that fails.
fails: ""
